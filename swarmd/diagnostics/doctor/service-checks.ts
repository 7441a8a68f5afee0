import { isIP } from 'node:net';
import { isAddress } from '../../../common/edge/published-ports.ts';
import { type ReadTx, scalesToZero } from '../../../manager/index.ts';
import { UNUSED_PORT } from '../../../netdriver/index.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import type { ClusterCall } from '../../node-rpc/cluster-call.ts';
import type { ClusterNode } from '../../node-rpc/nodes.ts';
import { type DestinationResolver, sourceOn } from '../trace/destinations.ts';
import { allDrops } from '../trace/drops.ts';
import type { Source } from '../trace/facts.ts';
import { misrouteCauses } from '../trace/repairs.ts';
import { tracedService } from '../trace/services.ts';
import type { Target } from '../trace/target.ts';
import { FIRST_TIMEOUT_MS, type Tracing } from '../trace/tracing.ts';
import { verdictOf } from '../trace/verdict.ts';
import type { Check, Failure } from './checks.ts';

/** How many services or published ports are checked per node; a swarm may have thousands. */
const TRIED_MAX = 20;
const NODES_MAX = 50;
const FAMILIES = [4, 6] as const;

interface Components {
  readonly call: ClusterCall;
  readonly resolver: DestinationResolver;
  readonly tracing: Tracing;
}

/** Checks that published TCP ports respond through every node. */
export function portChecks(components: Components): Check[] {
  const ports = components.call.manager.readLocal((tx) =>
    [...tx.all('service')]
      // A probe would fail on a sleeping service, and keep an idle one awake.
      .filter(({ endpoint, spec }) => endpoint?.ports.length && !scalesToZero(spec))
      .slice(0, TRIED_MAX)
      .map((service) => tracedService(tx, service))
      .flatMap(({ name, ports }) =>
        ports
          .filter(({ isRestricted }) => !isRestricted)
          .filter(({ places = [], protocol }) => protocol === 'tcp' && places.every(isAddress))
          .map(({ published }) => ({ name, port: published, protocol: 'tcp' as const })),
      ),
  );
  return ports
    .slice(0, TRIED_MAX)
    .flatMap((port) => FAMILIES.map((family) => () => tryPort(components, { ...port, family })));
}

/** Checks on each node that an overlay's service names and VIPs lead to the running tasks. */
export function overlayChecks(components: Components, networkId: string): Check[] {
  // A probe to or from a task could keep its service awake.
  const tasks = components.call.manager.readLocal((tx) =>
    runningOn(tx, networkId).filter(
      ({ serviceId }) => !scalesToZero(tx.get('service', serviceId)?.spec),
    ),
  );
  const onePer = (key: 'nodeId' | 'serviceId') => [
    ...new Map(tasks.map((t) => [t[key], t])).values(),
  ];
  const clients = onePer('nodeId').slice(0, NODES_MAX);
  return onePer('serviceId')
    .slice(0, TRIED_MAX)
    .flatMap(({ serviceId }) =>
      clients.map((client) => () => tryService(components, client, { networkId, serviceId })),
    );
}

async function tryPort(
  { call, resolver, tracing }: Components,
  target: Target,
): Promise<Failure | undefined> {
  const resolved = await resolver.fromHost(undefined, target);
  if ('problem' in resolved) return undefined;
  // Without IPv4, the IPv6 check covers the same address.
  if (target.family === 4 && isIP(resolved.node?.ip ?? '') === 6) return undefined;
  const besides = (node: ClusterNode | undefined) =>
    sourceOn(call.nodes.find(({ id, isUp }) => isUp && id !== node?.id) ?? call.own);
  const entry = await tracing.worstEntry(resolved, besides, { minEntries: 1 });
  const { answering = [], silent = [] } = entry.tried ?? {};
  if (silent.length === 0) return undefined;
  const { family, name, port } = target;
  // Many servers listen only on IPv4, so IPv6 failing everywhere matters only without IPv4.
  if (answering.length === 0 && family === 6 && isIP(call.own.ip) === 4) return undefined;
  const nodes = answering.length === 0 ? 'any node' : silent.join(', ');
  const [by, flag] = family === 6 ? [' over IPv6', '-6 '] : ['', ''];
  return {
    problem: {
      what: `Port ${port}/tcp of ${name} does not respond${by} through ${nodes}.`,
      advice: `For details, run: swarmctl network trace ${flag}outside ${name}:${port}`,
    },
    causes: async () => {
      const { causes, reached } = verdictOf(await tracing.run(besides(entry.node), entry));
      return reached === 'yes' ? undefined : causes;
    },
  };
}

/** Checks a service from the container of `asker`. */
async function tryService(
  { call, tracing }: Components,
  client: Task,
  { networkId, serviceId }: { readonly networkId: string; readonly serviceId: string },
): Promise<Failure | undefined> {
  const { network, tasks } = call.manager.readLocal((tx) => ({
    network: tx.get('network', networkId)?.spec?.annotations?.name,
    tasks: runningOn(tx, networkId, serviceId),
  }));
  const [node, containerId] = [tracing.node(client.nodeId), containerOf(client)];
  const netState = await tracing.ask(node, 'station', containerId);
  // A container that configures its own network says nothing about the node's.
  if (!tasks[0] || !netState || netState.isLeftAlone) return undefined;
  const name = `${tasks[0].serviceAnnotations?.name}.${network}`;
  const label = `${nameOf(client)} on ${node.name}`;
  const advice = `For details, run: swarmctl network trace ${containerId.slice(0, 12)} ${name}:PORT`;
  const meanings = await Promise.all(
    FAMILIES.map((family) =>
      tracing.ask(node, 'lookUp', containerId, { name, family, isForeign: false }),
    ),
  );
  if (meanings.some(({ isFixed, stranger }) => isFixed || stranger)) return undefined;
  const addresses = meanings.flatMap((meaning) => meaning.addresses.slice(0, 1));
  if (addresses.length === 0) {
    const isSilent = meanings.some((meaning) => meaning.isSilent);
    const fault = isSilent ? 'does not respond' : `has no address for ${name}`;
    const what = `The embedded DNS server of ${label} ${fault}.`;
    return { problem: { what, advice }, repeat: { kind: `DNS ${fault}`, where: label } };
  }
  const from = { nodeId: node.id, netns: netState.netns, containerId, label, netState };
  const failures = addresses.map((address) =>
    tryAddress(tracing, from, { address, advice, name, tasks }),
  );
  return (await Promise.all(failures)).find(Boolean);
}

/** The address that a service name resolves to, and the tasks expected behind it. */
interface Planned {
  readonly name: string;
  readonly address: string;
  readonly tasks: readonly Task[];
  readonly advice: string;
}

async function tryAddress(
  tracing: Tracing,
  from: Source,
  { address, advice, name, tasks }: Planned,
): Promise<Failure | undefined> {
  const node = tracing.node(from.nodeId);
  // The task's kernel refuses this port, which tests the whole path without involving its server.
  const to = { port: UNUSED_PORT, protocol: 'tcp' } as const;
  const [{ balancer, candidates }, [outcome]] = await Promise.all([
    tracing.ask(node, 'destination', from.containerId, address, to.port),
    tracing.ask(node, 'attempt', from.netns, [{ ...to, address, timeoutMs: FIRST_TIMEOUT_MS }]),
  ]);
  const known = new Set(candidates.map(({ containerId }) => containerId));
  const missing =
    balancer && tasks.find((task) => !task.canary?.isRoutedOnly && !known.has(containerOf(task)));
  if (missing) {
    const what = `On ${node.name}, running task ${nameOf(missing)} is not a backend of ${name} (${address}).`;
    return { problem: { what, advice }, repeat: { kind: missing.id, where: node.name } };
  }
  if (outcome?.kind === 'refused' || outcome?.kind === 'answered') return undefined;
  const target = { ...to, name, family: isIP(address) === 6 ? 6 : 4 } as const;
  return {
    problem: { what: `${from.label} gets no response from ${name} (${address}).`, advice },
    repeat: { kind: `no response from ${name}`, where: from.label },
    causes: async () => {
      const facts = await tracing.run(from, { target, addresses: [address], meaning: [] });
      const hasOwnFirewall = facts.legs.some(
        ({ outcome, netState }) => netState?.isLeftAlone && outcome.kind !== 'refused',
      );
      return hasOwnFirewall ? undefined : [...misrouteCauses(facts), ...allDrops(facts)];
    },
  };
}

/** The service tasks on a network whose desired and actual state is running, optionally of one service. */
function runningOn(tx: ReadTx, networkId: string, serviceId?: string): Task[] {
  return tx
    .find('task', serviceId ? { serviceId } : { networkId })
    .filter(
      (task) => task.serviceId && task.networks.some(({ network }) => network?.id === networkId),
    )
    .filter(
      (task) => task.desiredState === TaskState.RUNNING && task.status?.state === TaskState.RUNNING,
    );
}

function containerOf({ status }: Task): string {
  return status?.container?.containerId ?? '';
}

function nameOf({ nodeId, serviceAnnotations, slot }: Task): string {
  return `${serviceAnnotations?.name}.${slot || nodeId}`;
}
