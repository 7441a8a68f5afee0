import { invalid } from '../../../common/base/errors.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { bindTargetsOf, isIngressPort, mayConflict } from '../../../common/edge/published-ports.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { PortConfig } from '../../../proto/gen/swarm/types.ts';
import { portKey } from '../../model/networks/networks.ts';
import type { ReadTx } from '../../store/types.ts';
import { dynamicPorts, type PortChooser } from './dynamic-ports.ts';

/**
 * The ports of a service as they are published. Explicit ones are checked against every other
 * service; open ones keep what they had, or get a dynamic one.
 * Host-mode ports are a matter of each node and pass as they are.
 */
export function allocatePorts(tx: ReadTx, service: Service): PortConfig[] {
  const wanted = service.spec?.endpoint?.ports ?? [];
  refuseDuplicates(wanted);
  for (const port of wanted) {
    const conflict = portConflict(tx, service, port);
    if (conflict) throw invalid(conflict);
  }
  const own = new Set(wanted.filter(isExplicit).map(portKey));
  const choose = portChooser(tx, service, own);
  return wanted.map((port) => {
    if (!isIngressPort(port) || isExplicit(port)) return port;
    const publishedPort = choose(port);
    const chosen = { ...port, publishedPort };
    own.add(portKey(chosen));
    return chosen;
  });
}

export function hasIngressPorts(ports: readonly PortConfig[]): boolean {
  return ports.some(isIngressPort);
}

function isExplicit(port: PortConfig): boolean {
  return port.publishedPort !== 0;
}

function refuseDuplicates(ports: readonly PortConfig[]): void {
  const explicit = ports.filter((port) => isIngressPort(port) && isExplicit(port)).map(portKey);
  if (new Set(explicit).size < explicit.length) {
    throw invalid('EndpointSpec: duplicate published ports provided');
  }
}

/**
 * A port in ingress mode is open on every node, so nobody else may have it in any mode, except on other
 * addresses. Two services may both want it in host mode: the scheduler keeps their tasks apart.
 */
export function portConflict(tx: ReadTx, service: Service, port: PortConfig): string | undefined {
  if (!isExplicit(port)) return undefined;
  for (const { service: other, ports } of usersOf(tx, service.id, port)) {
    const ingress = ports.find(isIngressPort);
    if (!isIngressPort(port) && !ingress) continue;
    const name = other.spec?.annotations?.name;
    const how = ingress ? 'an ingress port' : 'a host-published port';
    const places = bindTargetsOf(ingress ?? port);
    const where = places ? ` on ${places.join(' and ')}` : '';
    return `port '${port.publishedPort}' is already in use by service '${name}' (${other.id}) as ${how}${where}`;
  }
  return undefined;
}

/** The other services that may want the port on an address where this one wants it, with those ports. */
function usersOf(tx: ReadTx, except: string, wanted: PortConfig) {
  const { protocol, publishedPort } = wanted;
  return tx
    .find('service', { publishedPort: { protocol, port: publishedPort } })
    .filter(({ id }) => id !== except)
    .flatMap((service) => {
      const ports =
        portsByKey(service)
          .get(portKey(wanted))
          ?.filter((port) => mayConflict(port, wanted)) ?? [];
      return ports.length > 0 ? [{ service, ports }] : [];
    });
}

const indexes = new WeakMap<Service, ReadonlyMap<string, readonly PortConfig[]>>();

/** The ports that a service has or asks for. */
function portsByKey(service: Service): ReadonlyMap<string, readonly PortConfig[]> {
  const { endpoint, stableEndpoint, spec } = service;
  const index =
    indexes.get(service) ??
    groupBy(
      [endpoint, stableEndpoint, spec?.endpoint].flatMap((one) => one?.ports ?? []),
      portKey,
    );
  indexes.set(service, index);
  return index;
}

/** A port without a number keeps the one that it has, if that is still free. */
function portChooser(tx: ReadTx, service: Service, own: ReadonlySet<string>): PortChooser {
  const held = groupBy(service.endpoint?.ports ?? [], identityOf);
  let chooseNew: PortChooser | undefined;
  return (wanted) => {
    const publishedPort = held.get(identityOf(wanted))?.[0]?.publishedPort ?? 0;
    const kept = { ...wanted, publishedPort };
    if (publishedPort && !own.has(portKey(kept)) && usersOf(tx, service.id, kept).length === 0)
      return publishedPort;
    chooseNew ??= dynamicPorts(tx, service, own);
    return chooseNew(wanted);
  };
}

function identityOf(port: PortConfig): string {
  return `${port.protocol}/${port.targetPort}/${isIngressPort(port)}/${port.name}`;
}
