// Which of a service's tasks answer.

import type { Advice } from '../../common/api/health/remedies.ts';
import { isRouted, routedPortsOf, usesIngress } from '../../common/edge/routed-ports.ts';
import { advise } from '../../common/remedies/advise.ts';
import { isListening } from '../../common/workloads/tasks/listening.ts';
import type { Service, Task } from '../../proto/gen/swarm/objects.ts';
import { type PartialPort, TaskReason } from '../../proto/gen/swarm/types.ts';
import type { ReadTx } from '../store/types.ts';
import { anyPortStatusOf, listenStatusOf } from './listen-wait.ts';
import { isConntrackFull, isDown } from './nodes/nodes.ts';
import { unreachablePeersOf } from './nodes/unreachable-peers.ts';
import { completedSlots } from './services/completed.ts';
import { isOld } from './services/dirty.ts';
import { isJob, replicasOf } from './specs/modes.ts';
import { operation, setTo } from './specs/remedy-subject.ts';
import { isOutOfService } from './tasks/reason.ts';
import { byAge, isRunnable, isRunning } from './tasks/tasks.ts';

/** Why a running task does not answer where it should. Each is also a kind of finding. */
export type FaultKind =
  | 'not-listening'
  | 'partly-listening'
  | 'port-closed'
  | 'task-paused'
  | 'overlay-unreachable'
  | 'conntrack-full';

export interface Fault {
  readonly kind: FaultKind;
  readonly task: Task;
}

export interface Serving {
  /** Undefined if nothing is meant to run: a job, a stop, no replicas, or tasks that have completed. */
  readonly serves: boolean | undefined;
  /** The tasks that answer, whatever their spec. */
  readonly tasks: ReadonlySet<Task>;
  /** A task that never opened a spare port, or has no watched one, is both here and in `tasks`. */
  readonly faults: readonly Fault[];
}

/**
 * One answering task is enough, because load balancers avoid those that do not listen. They do not
 * avoid a node that drops packets. A task whose agent reports no ports is taken to listen.
 */
export function servingOf(tx: ReadTx, service: Service): Serving {
  const tasks = new Set<Task>();
  const faults: Fault[] = [];
  const all = tx.find('task', { serviceId: service.id });
  if (
    isJob(service) ||
    service.stopped ||
    replicasOf(service.spec) === 0 ||
    hasCompleted(service, all)
  ) {
    return { serves: undefined, tasks, faults };
  }
  let dropsPackets = false;
  for (const task of all) {
    if (!isRunnable(task) || !isRunning(task) || isDown(tx.get('node', task.nodeId))) continue;
    const { reason, sidecar } = task.status ?? {};
    if (isOutOfService(task)) continue;
    const isPaused = reason === TaskReason.PAUSED;
    const status = listenStatusOf(task);
    const onPath = pathFault(tx, task);
    if (onPath) faults.push({ task, kind: onPath });
    if (isPaused || status?.isPaused) faults.push({ task, kind: 'task-paused' });
    else if (status?.closed.some((port) => status.lost.length > 0 || !isUnrouted(service, port))) {
      faults.push({ task, kind: status.lost.length > 0 ? 'port-closed' : 'not-listening' });
    }
    if (anyPortStatusOf(task)?.hasListened === false) faults.push({ task, kind: 'not-listening' });
    if (partialPortOf(task)) faults.push({ task, kind: 'partly-listening' });
    if ((isPaused && !sidecar) || (status && !isListening(status))) continue;
    if (onPath) dropsPackets = true;
    else tasks.add(task);
  }
  return { serves: tasks.size > 0 && !dropsPackets, tasks, faults };
}

/** How clients outside the swarm reach the tasks, for messages; empty if they do not. */
export function exposureOf({ spec }: Service): string {
  const kinds = [
    spec?.endpoint?.ports.length && 'published ports',
    isRouted(spec?.endpoint) && 'routes',
  ];
  return kinds.filter(Boolean).join(' and ');
}

/** Follows the name of one task, or of several. */
export function faultText({ kind, task }: Fault): string {
  const { closed = [], lost = [] } = listenStatusOf(task) ?? {};
  const loopback = anyPortStatusOf(task)?.loopback;
  switch (kind) {
    case 'not-listening':
      if (loopback?.length) return `listening only on loopback (${loopback.join(', ')})`;
      if (loopback) return 'not listening on any TCP port, unlike before';
      return `not listening on ${closed.join(', ')}`;
    case 'partly-listening':
      return partialPortText(partialPortOf(task));
    case 'port-closed':
      return `no longer listening on ${lost.join(', ')}`;
    case 'task-paused':
      return task.status?.sidecar ? `paused in its sidecar ${task.status.sidecar}` : 'paused';
    case 'overlay-unreachable':
      return 'not reachable from every node: overlay traffic is dropped';
    case 'conntrack-full':
      return "not reachable: the node's conntrack table is full";
  }
}

export function partialPortOf(task: Task): PartialPort | undefined {
  return task.status?.container?.partialPort;
}

/** Without the address, so that the replicas of a service share a finding. */
function partialPortText({
  port,
  closedNetworks = [],
  isClosedToIngress,
}: Partial<PartialPort> = {}): string {
  const closed = closedNetworks.map((name) => `network ${name}`);
  if (isClosedToIngress) closed.push('routes and published ports');
  return `not reachable on ${port} from ${closed.join(', ')}`;
}

/** Tasks keep a port that the routes have left, and nothing connects to it. */
function isUnrouted({ spec }: Service, port: string): boolean {
  const isPort = (number: number) => port === `${number}/tcp`;
  return (
    routedPortsOf(spec?.endpoint).some(isPort) &&
    !spec?.routing?.routes.some((route) => isPort(route.port)) &&
    !spec?.endpoint?.ports.some(({ targetPort }) => isPort(targetPort))
  );
}

function pathFault(tx: ReadTx, task: Task): FaultKind | undefined {
  const spec = task.endpoint?.spec;
  const node = tx.get('node', task.nodeId);
  if (!node || !(spec?.ports.length || isRouted(spec))) return undefined;
  if (isConntrackFull(node)) return 'conntrack-full';
  const isCutOff = unreachablePeersOf(tx, node).length > 0 && usesIngress(spec);
  return isCutOff ? 'overlay-unreachable' : undefined;
}

function hasCompleted(service: Service, tasks: readonly Task[]): boolean {
  return !tasks.some(isRunnable) && completedSlots(service, tasks) > 0;
}

/** For a service that is stopped, or scaled to 0. */
export function startAdvice(service: Service): Advice {
  return advise`To start it: ${service.stopped ? operation('start', service) : setTo(service, { replicas: 1 })}.`;
}

/** Oldest first. */
export function runningTasks(tx: ReadTx, { id }: Service): Task[] {
  return tx
    .find('task', { serviceId: id })
    .filter((task) => isRunnable(task) && isRunning(task) && !isDown(tx.get('node', task.nodeId)))
    .sort(byAge);
}

/** A running task that the service's spec does not replace. */
export function currentTask(tx: ReadTx, service: Service): Task | undefined {
  return runningTasks(tx, service).find((task) => !isOld(tx, service, task));
}
