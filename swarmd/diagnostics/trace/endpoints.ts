import { isSwarmError } from '../../../common/base/errors.ts';
import { bindTargetsOf } from '../../../common/edge/published-ports.ts';
import { overlaps } from '../../../common/net/dual-stack.ts';
import { networksOf, type ReadTx, stackOf } from '../../../manager/index.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { PortConfig_Protocol } from '../../../proto/gen/swarm/types.ts';
import { contentOf } from '../../node-rpc/call-route.ts';
import type { ClusterCall } from '../../node-rpc/cluster-call.ts';
import type { Locator } from '../../node-rpc/locator.ts';
import type { ClusterNode } from '../../node-rpc/nodes.ts';
import { type TracedService, tracedService } from './services.ts';
import type { Target } from './target.ts';

/** A container named in a trace. */
export interface TracedContainer {
  readonly node: ClusterNode;
  readonly name: string;
  /** The ID of the container that owns the network namespace, which may be another one. */
  readonly id: string;
  readonly isRunning: boolean;
  /** Set if the owner of the namespace is a task. */
  readonly serviceId?: string | undefined;
}

const SHARED = /^container:(.+)$/;
const LONGEST_CHAIN = 8;

/** Undefined if no container has the name. Throws SWM_CONFLICT if several nodes have one. */
export async function findContainer(
  { call, locator }: { readonly call: ClusterCall; readonly locator: Locator },
  text: string,
): Promise<TracedContainer | undefined> {
  try {
    const found = await locator.container(call, text);
    const { node } = found;
    const asked = await inspect(call, node, found.id);
    let owner = asked;
    for (let i = 0; i < LONGEST_CHAIN; i++) {
      const other = SHARED.exec(owner.HostConfig?.NetworkMode ?? '')?.[1];
      if (!other) break;
      owner = await inspect(call, node, other);
    }
    const name = /^[0-9a-f]{64}$/.test(found.name) ? asked.Name.replace(/^\//, '') : found.name;
    const isRunning = owner.State.Running && asked.State.Running;
    const serviceId = owner.Config?.Labels?.['com.docker.swarm.service.id'];
    return { node, name, id: owner.Id, isRunning, serviceId };
  } catch (error) {
    if (isSwarmError(error, 'SWM_NOT_FOUND')) return undefined;
    throw error;
  }
}

interface Inspected {
  readonly Id: string;
  readonly Name: string;
  readonly State: { readonly Paused: boolean; readonly Running: boolean };
  readonly Config?: { readonly Labels?: Readonly<Record<string, string>> | null };
  readonly HostConfig?: { readonly NetworkMode?: string };
}

export async function inspect(
  call: ClusterCall,
  node: ClusterNode,
  id: string,
): Promise<Inspected> {
  return contentOf(await call.ask(node, { path: `/containers/${encodeURIComponent(id)}/json` }));
}

/**
 * The service that publishes a port. Several may, each on different addresses; only the nodes know
 * which interface has an address.
 */
export function findPublisher(
  tx: ReadTx,
  { port, protocol }: Target,
  address?: string,
): TracedService | undefined {
  const number = protocol === 'tcp' ? PortConfig_Protocol.TCP : PortConfig_Protocol.UDP;
  const services = tx.find('service', { publishedPort: { protocol: number, port } });
  const placesIn = ({ endpoint }: Service) =>
    (endpoint?.ports ?? []).filter((one) => one.publishedPort === port).map(bindTargetsOf);
  const at = address && services.find((one) => placesIn(one).some((on) => on?.includes(address)));
  const service = at || services.find((one) => placesIn(one).includes(undefined)) || services[0];
  return service && tracedService(tx, service);
}

/** Finds a service by name or ID. */
export function findService(tx: ReadTx, text: string): TracedService | undefined {
  const service = tx.get('service', text) ?? tx.find('service', { name: text })[0];
  return service && tracedService(tx, service);
}

/** The service in the stack of the service `askerId` that has `name` as an alias. */
export function findInOwnStack(
  tx: ReadTx,
  askerId: string | undefined,
  name: string,
): TracedService | undefined {
  const asker = tx.get('service', askerId ?? '');
  const stack = asker && stackOf('service', asker);
  if (!stack) return undefined;
  const wanted = name.toLowerCase().replace(/^tasks\./, '');
  const service = tx.find('service', { stack }).find(({ spec }) =>
    networksOf(spec).some(({ aliases, target }) => {
      const network = tx.get('network', target)?.spec?.annotations?.name;
      return aliases
        .flatMap((alias) => [alias, `${alias}.${network}`])
        .some((form) => form.toLowerCase() === wanted);
    }),
  );
  return service && tracedService(tx, service);
}

/** The name of the overlay whose subnet contains the address. */
export function findOverlay(tx: ReadTx, address: string): string | undefined {
  const own = `${address}/${address.includes(':') ? 128 : 32}`;
  const isIn = ({ subnet }: { readonly subnet: string }) =>
    subnet.includes(':') === own.includes(':') && overlaps(subnet, own);
  return [...tx.all('network')].find(({ ipam }) => ipam?.configs.some(isIn))?.spec?.annotations
    ?.name;
}
