import type { NodeObject, SwarmInfo, TaskObject } from '../../../../common/api/docker/objects.ts';
import type { ServiceOutcome } from '../../../../common/api/health/outcome.ts';
import { VERSION } from '../../../../common/base/version.ts';
import { unreadyReason } from '../plan/membership.ts';
import { versionOf } from './plan.ts';

/** What a node says about itself. */
export interface DaemonState {
  readonly swarm: SwarmInfo;
  /** Changes with each start of the daemon. */
  readonly invocation: string;
  /** The names of running containers, by ID. */
  readonly containers: ReadonlyMap<string, string>;
}

/** Managers learn the version when a node registers, so a Ready from before the restart does not pass. */
export function unhealthyReason(
  { swarm }: DaemonState,
  node: NodeObject | undefined,
): string | undefined {
  if (swarm.NodeVersion !== VERSION) return 'the old daemon is still running';
  if (swarm.Error) return swarm.Error;
  if (swarm.LocalNodeState !== 'active') return `the node's state is ${swarm.LocalNodeState}`;
  if (node && versionOf(node) !== VERSION)
    return 'the new daemon has not registered with the leader';
  return unreadyReason(node);
}

/** The tasks that must survive the restart: not jobs, nor those of services that were crashing before. */
export function tasksToKeep(
  tasks: readonly TaskObject[],
  outcomes: readonly ServiceOutcome[],
  daemon: DaemonState,
): TaskObject[] {
  const crashing = new Set(outcomes.filter(({ hasCrashed }) => hasCrashed).map(({ id }) => id));
  return tasks.filter(
    (task) => isRunning(task, daemon) && !task.JobIteration && !crashing.has(task.ServiceID ?? ''),
  );
}

/** The current state of those of `kept` that stopped, unless they finished or a user removed them. */
export function lostTasks(
  kept: readonly TaskObject[],
  tasks: readonly TaskObject[],
  daemon: DaemonState,
): TaskObject[] {
  const ids = new Set(kept.map(({ ID }) => ID));
  const isExpected = ({ DesiredState, Status }: TaskObject) =>
    DesiredState === 'remove' || Status.State === 'complete';
  return tasks.filter((task) => ids.has(task.ID) && !isRunning(task, daemon) && !isExpected(task));
}

export const containerOf = ({ Status }: TaskObject) => Status.ContainerStatus?.ContainerID ?? '';

function isRunning(task: TaskObject, { containers }: DaemonState): boolean {
  const isReported = task.DesiredState === 'running' && task.Status.State === 'running';
  return isReported && containers.has(containerOf(task));
}
