import type { Problem } from '../../../common/api/health/diagnostics.ts';
import { hasAllowList } from '../../../common/edge/allow-lists.ts';
import { bindTargetsOf, isIngressPort } from '../../../common/edge/published-ports.ts';
import { forAnyService } from '../../../common/remedies/settings.ts';
import {
  containerIn,
  isRunning,
  isSleeping,
  type ReadTx,
  startAdvice,
} from '../../../manager/index.ts';
import type { TracedProtocol } from '../../../netdriver/index.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { type PortConfig, PortConfig_Protocol, TaskState } from '../../../proto/gen/swarm/types.ts';
import { portText, type Target } from './target.ts';

export interface PublishedPort {
  readonly protocol: TracedProtocol;
  readonly published: number;
  readonly target: number;
  /** Host mode: published only on nodes that run a task. */
  readonly isOfHost: boolean;
  /** It has an allow list, which other nodes need not be on. */
  readonly isRestricted?: boolean;
  /** The node that chose this port number, if each node chooses its own. */
  readonly nodeId?: string;
  /** The addresses and interfaces that the port is restricted to. */
  readonly places?: readonly string[];
}

/** The parts of a service that affect its reachability. */
export interface TracedService {
  readonly id: string;
  readonly name: string;
  readonly networks: readonly string[];
  readonly ports: readonly PublishedPort[];
  /** The tasks that should be running. */
  readonly tasks: readonly {
    readonly nodeId: string;
    readonly isRunning: boolean;
    /** For example `preparing: pulling the image`. */
    readonly state: string;
  }[];
  /** The error of the most recently failed task. */
  readonly lastFailure: string;
  /** For when it has no tasks. */
  readonly startAdvice: string;
  readonly isSleeping?: boolean;
}

const PROTOCOLS: Readonly<Record<number, TracedProtocol>> = {
  [PortConfig_Protocol.TCP]: 'tcp',
  [PortConfig_Protocol.UDP]: 'udp',
};

export function tracedService(tx: ReadTx, service: Service): TracedService {
  const { endpoint, id, spec, stopped } = service;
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
      const at = { ...(places && { places }), ...(hasAllowList(port) && { isRestricted: true }) };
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
        isRunning: isRunning(task),
        state: stateOf(task),
      })),
    ...(isSleeping({ spec, stopped }) && { isSleeping: true }),
    startAdvice: startAdvice(service).advice,
    lastFailure: lastFailureOf(tx.find('task', { serviceId: id })),
  };
}

/** The port numbers that nodes assigned dynamically. */
function chosenFor({ protocol, targetPort }: PortConfig, tasks: readonly Task[]) {
  return tasks
    .filter(isRunning)
    .flatMap(({ nodeId, status }) =>
      (status?.portStatus?.ports ?? [])
        .filter((one) => one.protocol === protocol && one.targetPort === targetPort)
        .map(({ publishedPort }) => ({ nodeId, published: publishedPort })),
    );
}

function stateOf({ spec, status }: Task): string {
  const name = TaskState[status?.state ?? TaskState.NEW].toLowerCase();
  const hasCheck = containerIn(spec)?.healthcheck !== undefined;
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

/** Why a service's name does not resolve for a client; undefined if there is no explanation. */
export function whyNotFound(
  service: TracedService,
  from: { readonly label: string; readonly networks: readonly string[] },
): Problem | undefined {
  const { name, networks } = service;
  if (noBackendProblem(service)) return noBackendProblem(service);
  if (networks.some((network) => from.networks.includes(network))) return undefined;
  return noSharedNetworkProblem(from, { label: `service ${name}`, networks }, networks[0]);
}

/** Why a service has no backend; undefined if it has one. */
export function noBackendProblem(service: TracedService): Problem | undefined {
  const { lastFailure, name, tasks } = service;
  if (service.isSleeping) {
    const advice =
      'Only a request to one of its routes wakes it. To keep it awake, autoscale it with min=1.';
    return { what: `Service ${name} is sleeping.`, advice };
  }
  if (tasks.length === 0) {
    const advice = service.startAdvice;
    return { what: `Service ${name} has no tasks.`, advice };
  }
  if (!tasks.some(({ isRunning }) => isRunning)) {
    const states = [...new Set(tasks.map(({ state }) => state))].join('; ');
    const last = lastFailure && `; the last failure was: ${lastFailure}`;
    const what = `Service ${name} has no running task (${states})${last}.`;
    return { what, advice: `For details, run: swarmctl service ps ${name}` };
  }
  return undefined;
}

/** Reports two endpoints that share no network. */
export function noSharedNetworkProblem(
  from: { readonly label: string; readonly networks: readonly string[] },
  to: { readonly label: string; readonly networks: readonly string[] },
  joined = '',
): Problem {
  const listed = (names: readonly string[]) =>
    names.length > 0
      ? `${names.length > 1 ? 'networks' : 'network'} ${names.join(', ')}`
      : 'no network';
  return {
    what:
      `${from.label} is attached to ${listed(from.networks)}, and ` +
      `${to.label} to ${listed(to.networks)}: they share no network.`,
    advice: joined
      ? `Attach both to one network: ${forAnyService('networks', joined)}. For a container: "swarmctl network connect ${joined} CONTAINER"`
      : 'Attach both to one network. To create one: swarmctl network create -d overlay --attachable NAME',
  };
}

/** Finds a published port by its published or target number, or says why there is none. */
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
  const wanted = target.port
    ? `port ${portText(target)}`
    : `any ${target.protocol.toUpperCase()} port`;
  const others = ports.map(({ protocol, published }) => portText({ port: published, protocol }));
  return {
    what: `Service ${name} does not publish ${wanted}${others.length > 0 ? `; it publishes ${others.join(', ')}` : ''}.`,
    advice:
      'Only published ports are reachable from outside its networks: ' +
      forAnyService('ports', publishing(target), name),
  };
}

export function unassignedAddressProblem(name: string, addresses: readonly string[]): Problem {
  return {
    what: `Service ${name} publishes the port only at ${addresses.join(', ')}, where no node is reachable.`,
    advice:
      'Check that a ready node has that address or interface. Trace a loopback address from the node itself, and an IPv4 address without -6.',
  };
}

function publishing({ port, protocol }: Target): string {
  return `${port || 'PORT'}:${port || 'PORT'}${protocol === 'udp' ? '/udp' : ''}`;
}
