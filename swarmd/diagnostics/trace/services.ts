import { bindTargetsOf, isIngressPort } from '../../../common/net/published-ports.ts';
import type { ReadTx } from '../../../manager/index.ts';
import type { TracedProtocol } from '../../../netdriver/index.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { type PortConfig, PortConfig_Protocol, TaskState } from '../../../proto/gen/swarm/types.ts';
import type { Problem } from '../problems.ts';
import { portText, type Target } from './target.ts';

export interface PublishedPort {
  readonly protocol: TracedProtocol;
  readonly published: number;
  readonly target: number;
  /** Only on the nodes that have a task. */
  readonly isOfHost: boolean;
  /** The one node that has this number, where each chooses its own. */
  readonly nodeId?: string;
  /** The only addresses and interfaces that it is published on. */
  readonly places?: readonly string[];
}

/** A service as far as it matters to who wants to reach it. */
export interface TracedService {
  readonly id: string;
  readonly name: string;
  readonly networks: readonly string[];
  readonly ports: readonly PublishedPort[];
  /** Those that should run. */
  readonly tasks: readonly {
    readonly nodeId: string;
    readonly isRunning: boolean;
    /** As `preparing: pulling the image`. */
    readonly state: string;
  }[];
  /** Why the last one ended that did not work. */
  readonly lastFailure: string;
}

const PROTOCOLS: Readonly<Record<number, TracedProtocol>> = {
  [PortConfig_Protocol.TCP]: 'tcp',
  [PortConfig_Protocol.UDP]: 'udp',
};

export function tracedService(tx: ReadTx, { endpoint, id, spec }: Service): TracedService {
  const nameOf = (networkId: string) => tx.get('network', networkId)?.spec?.annotations?.name ?? '';
  const networks = [...(spec?.task?.networks ?? []), ...(spec?.networks ?? [])];
  return {
    id,
    name: spec?.annotations?.name ?? id,
    networks: networks.map(({ target }) => nameOf(target) || target),
    ports: (endpoint?.ports ?? []).flatMap((port): PublishedPort[] => {
      const protocol = PROTOCOLS[port.protocol];
      const isOfHost = !isIngressPort(port);
      const { publishedPort: published, targetPort: target } = port;
      if (!protocol) return [];
      const places = bindTargetsOf(port);
      const at = places && { places };
      if (published > 0) return [{ protocol, published, target, isOfHost, ...at }];
      return chosenFor(port, tx.find('task', { serviceId: id })).map((one) => ({
        protocol,
        target,
        isOfHost,
        ...one,
      }));
    }),
    tasks: tx
      .find('task', { serviceId: id })
      .filter(({ desiredState }) => desiredState <= TaskState.RUNNING)
      .map((task) => ({
        nodeId: task.nodeId,
        isRunning: task.status?.state === TaskState.RUNNING,
        state: stateOf(task),
      })),
    lastFailure: lastFailureOf(tx.find('task', { serviceId: id })),
  };
}

/** The numbers that nodes gave a port without one. */
function chosenFor({ protocol, targetPort }: PortConfig, tasks: readonly Task[]) {
  return tasks
    .filter(({ status }) => status?.state === TaskState.RUNNING)
    .flatMap(({ nodeId, status }) =>
      (status?.portStatus?.ports ?? [])
        .filter((one) => one.protocol === protocol && one.targetPort === targetPort)
        .map(({ publishedPort }) => ({ nodeId, published: publishedPort })),
    );
}

function stateOf({ spec, status }: Task): string {
  const name = TaskState[status?.state ?? TaskState.NEW].toLowerCase();
  const runtime = spec?.runtime;
  const hasCheck = runtime?.$case === 'container' && runtime.container.healthcheck !== undefined;
  if (status?.state === TaskState.STARTING && hasCheck) {
    return `${name}: its health check has not passed yet`;
  }
  const why = status?.err || status?.message;
  return why && why !== name ? `${name}: ${why}` : name;
}

function lastFailureOf(tasks: readonly Task[]): string {
  const failed = tasks.filter(({ status }) => status?.state === TaskState.FAILED);
  const at = ({ status }: Task) => status?.timestamp?.getTime() ?? 0;
  return failed.sort((a, b) => at(b) - at(a))[0]?.status?.err ?? '';
}

/** Why a service is not found by who should know its name; undefined when nothing explains it. */
export function whyNotFound(
  service: TracedService,
  from: { readonly label: string; readonly networks: readonly string[] },
): Problem | undefined {
  const { name, networks } = service;
  if (noBackendProblem(service)) return noBackendProblem(service);
  if (networks.some((network) => from.networks.includes(network))) return undefined;
  return noSharedNetworkProblem(from, { label: `service ${name}`, networks }, networks[0]);
}

/** Why nobody serves; undefined when somebody does. */
export function noBackendProblem({ lastFailure, name, tasks }: TracedService): Problem | undefined {
  if (tasks.length === 0) {
    const advice = `Give it some: swarmctl service scale ${name}=1`;
    return { what: `Service ${name} has no tasks.`, advice };
  }
  if (!tasks.some(({ isRunning }) => isRunning)) {
    const states = [...new Set(tasks.map(({ state }) => state))].join('; ');
    const last = lastFailure && `, and the last one ended: ${lastFailure}`;
    const what = `No task of service ${name} runs (${states})${last}.`;
    return { what, advice: `See why: swarmctl service ps ${name}` };
  }
  return undefined;
}

/** Two that have no network in common. */
export function noSharedNetworkProblem(
  from: { readonly label: string; readonly networks: readonly string[] },
  to: { readonly label: string; readonly networks: readonly string[] },
  joined = '',
): Problem {
  const listed = (names: readonly string[]) => (names.length > 0 ? names.join(', ') : 'none');
  return {
    what:
      `${from.label} and ${to.label} have no network in common: ` +
      `the one has ${listed(from.networks)}, the other ${listed(to.networks)}.`,
    advice: joined
      ? `Put both on one: swarmctl service update --network-add ${joined} SERVICE, or ` +
        `swarmctl network connect ${joined} CONTAINER`
      : 'Put both on one: see swarmctl network create -d overlay --attachable',
  };
}

/** The published port that is meant, by its own number or by the one inside; or why there is none. */
export function publishedAs(
  { name, ports }: Pick<TracedService, 'name' | 'ports'>,
  target: Target,
): PublishedPort | Problem {
  const same = ports.filter(({ protocol }) => protocol === target.protocol);
  const found =
    target.port === 0
      ? same[0]
      : (same.find(({ published }) => published === target.port) ??
        same.find((port) => port.target === target.port));
  if (found) return found;
  const wanted = target.port ? `port ${portText(target)}` : `any port of ${target.protocol}`;
  const others = ports.map(({ protocol, published }) => portText({ port: published, protocol }));
  return {
    what: `Service ${name} does not publish ${wanted}${others.length > 0 ? `, but ${others.join(', ')}` : ''}.`,
    advice:
      'From outside of its networks only published ports are reached: ' +
      `swarmctl service update --publish-add ${publishing(target)} ${name}`,
  };
}

export function unassignedAddressProblem(name: string, addresses: readonly string[]): Problem {
  return {
    what: `Service ${name} publishes the port at ${addresses.join(', ')} alone, where no node is reached.`,
    advice:
      'See whether a node that is ready has that. Ask a loopback address from the node itself, and one of IPv4 without -6.',
  };
}

function publishing({ port, protocol }: Target): string {
  return `${port || 'PORT'}:${port || 'PORT'}${protocol === 'udp' ? '/udp' : ''}`;
}
