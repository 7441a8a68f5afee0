import type { JobObject } from '../../../common/api/workloads/jobs.ts';
import type { Context } from '../../output/context.ts';

export function fetchJob(context: Context, name: string): Promise<JobObject> {
  return context.api.get<JobObject>(`/jobs/${encodeURIComponent(name)}`);
}
