// The facts about a task's containers on which agents and managers must agree.
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import type { ContainerSpec, Sidecar, TaskSpec } from '../../../proto/gen/swarm/specs.ts';
import { gracePeriodsOf } from '../../edge/routed-ports.ts';
import { durationMs } from '../../formats/duration.ts';

const DEFAULT_GRACE_MS = 10_000;

export function sidecarsIn(task: TaskSpec | undefined): readonly Sidecar[] {
  return task?.sidecars?.items ?? [];
}

/** The main container, and then the sidecars. */
export function containersIn(task: TaskSpec | undefined): ContainerSpec[] {
  if (task?.runtime?.$case !== 'container') return [];
  return [task.runtime.container, ...sidecarsIn(task).flatMap(({ container }) => container ?? [])];
}

/** A task spec with only this sidecar, for the code that handles one container. */
export function sidecarTaskSpec({ container, resources, logDriver }: Sidecar): TaskSpec {
  const runtime = container && { $case: 'container' as const, container };
  return { runtime, resources, logDriver, networks: [], forceUpdate: 0, resourceReferences: [] };
}

export function stopGraceMs({ stopGracePeriod }: ContainerSpec): number {
  return durationMs(stopGracePeriod, DEFAULT_GRACE_MS);
}

/** Containers stop one after another, and pre-stop hooks have a grace period of their own. */
export function longestTaskStopMs(task: Task): number {
  return containersIn(task.spec).reduce((sum, container, index) => {
    const forHooks = container.enabledOptions.includes('pre-stop') ? 1 : 0;
    return sum + ((index === 0 ? gracePeriodsOf(task) : 1) + forHooks) * stopGraceMs(container);
  }, 0);
}
