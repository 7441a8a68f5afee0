import type { ServiceObject, TaskObject } from '../../../common/api/docker/objects.ts';
import type { JobObject } from '../../../common/api/workloads/jobs.ts';
import { CliError } from '../../base/cli-error.ts';
import { ignoreNotFound } from '../../client/client.ts';
import type { Context } from '../../output/context.ts';
import { volumeWait } from '../../output/objects/volume-notes.ts';

export function fetchJob(context: Context, name: string): Promise<JobObject> {
  return context.api.get<JobObject>(`/jobs/${encodeURIComponent(name)}`);
}

/** The progress of a job's latest run. Throws if that run has failed for good. */
export async function jobProgress(
  context: Context,
  service: ServiceObject,
  tasks: readonly TaskObject[],
): Promise<{ readonly line: string; readonly done: boolean }> {
  const current = tasks.filter(
    (task) => task.JobIteration?.Index === service.JobStatus?.JobIteration.Index,
  );
  const done = current.filter((task) => task.Status.State === 'complete').length;
  // A global job has several tasks on a node where it was retried.
  const nodes = new Set(current.map(({ NodeID }) => NodeID));
  const total = service.Spec.Mode?.ReplicatedJob?.TotalCompletions;
  const wanted = total ?? nodes.size;
  const line = `job progress: ${done} out of ${wanted} complete`;
  if (done >= wanted && (wanted > 0 || total === 0)) return { line, done: true };
  if (current.some(({ DesiredState }) => DesiredState === 'shutdown')) {
    await throwIfFailed(context, service.ID);
  }
  const error = current.findLast((task) => task.Status.Err && !volumeWait(task))?.Status.Err;
  return { line: error ? `${line} (${error})` : line, done: false };
}

async function throwIfFailed(context: Context, serviceId: string): Promise<void> {
  // Docker and earlier releases lack the route.
  const job = await fetchJob(context, serviceId).catch(ignoreNotFound);
  const [run] = job?.Runs ?? [];
  if (run?.State === 'failed') throw new CliError(`job ${job?.Name} failed: ${run.Message}`);
}
