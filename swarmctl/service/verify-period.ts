import type { ServiceObject, TaskObject } from '../../common/docker/api-types.ts';

/** The managers' default for `--update-monitor`. */
const MONITOR_MS = 5_000;
/** Catches a server that listens and then exits: a busy node takes over a second to report an exit. */
const READY_MS = 2_000;
const UPDATE_IN_PROGRESS = new Set(['updating', 'rollback_started']);
const EXITED = new Set(['complete', 'failed', 'rejected']);

/**
 * How long a service must stay converged before a command reports success. `tasks` are those with its
 * current spec, including ended ones.
 */
export function verifyPeriodMs(service: ServiceObject, tasks: readonly TaskObject[]): number {
  const monitor = service.Spec.UpdateConfig?.Monitor;
  if (monitor !== undefined) return monitor / 1e6;
  // The managers can still pause or roll back the update, which would contradict an earlier success.
  if (UPDATE_IN_PROGRESS.has(service.UpdateStatus?.State ?? '')) return MONITOR_MS;
  if (tasks.some(({ Status }) => EXITED.has(Status.State))) return MONITOR_MS;
  const wanted = tasks.filter(({ DesiredState }) => DesiredState === 'running');
  const isProven = (task: TaskObject) =>
    task.Status.ContainerStatus?.Ready || predatesChange(task, service);
  return wanted.every(isProven) ? READY_MS : MONITOR_MS;
}

/** The task ran for a whole monitor period before the service changed. Both times are the leader's. */
function predatesChange(task: TaskObject, service: ServiceObject): boolean {
  return Date.parse(service.UpdatedAt) - Date.parse(task.UpdatedAt) >= MONITOR_MS;
}
