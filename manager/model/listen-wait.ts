// The ports on which a new task must listen before it counts as running.

import { routedPortsOf } from '../../common/edge/routed-ports.ts';
import {
  isForAnyPort,
  isRoutedPort,
  openedPorts,
  targetOf,
  watchedPorts,
} from '../../common/workloads/tasks/listening.ts';
import type { ListenWait, Service, Task } from '../../proto/gen/swarm/objects.ts';
import { type AnyPortStatus, type ListenStatus, TaskReason } from '../../proto/gen/swarm/types.ts';
import { isUpdating, openCandidate } from './releases/facts.ts';
import { claimOf, routesOf } from './routes/hosts.ts';
import { isDirty, isOfThisUpdate } from './services/dirty.ts';
import { anyPortTimeoutMs, listenTimeoutMs } from './services/update-config.ts';
import { reasonOf } from './tasks/reason.ts';
import { isRunnable, isRunning } from './tasks/tasks.ts';

type ListeningReplicas = Record<'onWatchedPort' | 'onAnyPort', Task | undefined>;

/** By the tasks of a service, which one plan would otherwise search for each of its new slots. */
const listeningReplicas = new WeakMap<readonly Task[], ListeningReplicas>();

export interface Succession {
  /** The earlier tasks of the new task's slot, oldest first. */
  readonly slot: readonly Task[];
  /** All tasks of the service. */
  readonly tasks: readonly Task[];
  /** The new task replaces a running one in a drain or a rebalance. */
  readonly isMove: boolean;
}

/** Undefined if the task's agent has reported nothing. */
export function listenStatusOf(task: Task): ListenStatus | undefined {
  return task.status?.container?.listening;
}

/** Agents report it only for a stack's tasks without watched ports or a health check. */
export function anyPortStatusOf(task: Task | undefined): AnyPortStatus | undefined {
  return task?.status?.container?.anyPort;
}

/** The ports of the task's wait that it has not opened. */
function awaitedPorts(task: Task): string[] {
  const opened = openedPorts(listenStatusOf(task));
  return task.listenWait?.ports.filter((port) => !opened.includes(port)) ?? [];
}

/**
 * A restart after a crash gets no wait, and one after a timeout no deadline: neither protects a
 * working task, and a deadline would interrupt a long recovery or migration again and again.
 */
export function listenWaitFor(service: Service, succession: Succession): ListenWait | undefined {
  if (watchedPorts(service.spec?.endpoint).length === 0) return anyPortWaitFor(service, succession);
  const old = predecessorOf(succession);
  if (!old || listenTimeoutMs(service) === 0) return undefined;
  const inherited = awaitedPorts(old).length > 0 ? old.listenWait : undefined;
  const isRestart = !succession.isMove && !isDirty(service, old, undefined);
  if (isRestart && !inherited) return undefined;
  const ports = currentTargets(service, old, inherited?.ports ?? openedPorts(listenStatusOf(old)));
  if (ports.length === 0) return undefined;
  const startupMs = (inherited ?? listenStatusOf(old))?.startupMs ?? 0;
  const isRetry = openCandidate(service) && isUpdating(service) && !isOfThisUpdate(service, old);
  const hasTimedOut = inherited?.timeoutMs === 0 || reasonOf(old) === TaskReason.LISTEN_TIMEOUT;
  const timeoutMs = isRestart && hasTimedOut && !isRetry ? 0 : listenTimeoutMs(service, startupMs);
  return { ports, timeoutMs, startupMs };
}

/** A wait that was not met passes to tasks of the same spec only, so its warning ends with the next release. */
function anyPortWaitFor(
  service: Service,
  { slot, tasks, isMove }: Succession,
): ListenWait | undefined {
  const last = slot.findLast((task) => isForAnyPort(task.listenWait) || anyPortStatusOf(task));
  const isSameSpec = last !== undefined && !isDirty(service, last, undefined);
  const status = anyPortStatusOf(last);
  const waitAfter = (known: { startupMs: number } | undefined) => {
    const timeoutMs = known && anyPortTimeoutMs(service, known.startupMs);
    return timeoutMs ? { ports: [], timeoutMs, startupMs: known.startupMs } : undefined;
  };
  if (status?.hasListened) return isSameSpec && !isMove ? undefined : waitAfter(status);
  if (isSameSpec) return waitAfter(last.listenWait);
  const serving = slot.length > 0 ? slot.find(servesAnyPort) : replicasAmong(tasks).onAnyPort;
  return waitAfter(anyPortStatusOf(serving));
}

function servesAnyPort(task: Task): boolean {
  return anyPortStatusOf(task)?.hasListened === true && isRunnable(task) && isRunning(task);
}

/** Another replica stands in if the slot is new, or its task has not listened yet. */
function predecessorOf({ slot, tasks }: Succession): Task | undefined {
  const last = slot.findLast((task) => task.listenWait?.ports.length || listenStatusOf(task));
  if (last && (last.listenWait || hasListened(last))) return last;
  return replicasAmong(tasks).onWatchedPort;
}

function replicasAmong(tasks: readonly Task[]): ListeningReplicas {
  const replicas = listeningReplicas.get(tasks) ?? {
    onWatchedPort: tasks.find((task) => isRunnable(task) && isRunning(task) && hasListened(task)),
    onAnyPort: tasks.find(servesAnyPort),
  };
  listeningReplicas.set(tasks, replicas);
  return replicas;
}

function hasListened(task: Task): boolean {
  return openedPorts(listenStatusOf(task)).length > 0;
}

/** Follows `targets` of an old task by their published ports and routes too, so that a wrong new target counts. */
function currentTargets(service: Service, old: Task, targets: readonly string[]): string[] {
  const { spec } = service;
  const served = watchedPorts(old.endpoint?.spec).filter(
    (port) => port.publishedPort !== 0 && targets.includes(targetOf(port)),
  );
  const rerouted = reroutedPorts(service, old, targets);
  const ports = watchedPorts(spec?.endpoint).filter(
    (port) =>
      targets.includes(targetOf(port)) ||
      (isRoutedPort(port) && rerouted.includes(port.targetPort)) ||
      served.some(
        (was) => was.publishedPort === port.publishedPort && was.protocol === port.protocol,
      ),
  );
  return [...new Set(ports.map(targetOf))];
}

/** The new routed ports that replace one of `targets`, for the whole service or for one route. */
function reroutedPorts(service: Service, old: Task, targets: readonly string[]): number[] {
  const before = routedPortsOf(old.endpoint?.spec);
  const after = routedPortsOf(service.spec?.endpoint);
  const served = before.filter((port) => targets.includes(`${port}/tcp`));
  const added = after.filter((port) => !before.includes(port));
  if (served.some((port) => !after.includes(port))) return added;
  return routesOf(service.spec)
    .filter((route) => added.includes(route.port))
    .filter((route) => served.includes(claimOf({ route, service }).previousPort))
    .map(({ port }) => port);
}
