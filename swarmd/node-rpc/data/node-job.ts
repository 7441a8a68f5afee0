// The manager's side of a job on a node.

import { readJsonLines } from '../../../common/async/json-lines.ts';
import { SwarmError } from '../../../common/base/errors.ts';
import { safeCount } from '../../../common/base/safe-count.ts';
import type { JobOptions, JobProgress } from '../../../common/data/backups/snapshot.ts';
import { TRANSFER_LIMITS } from '../../../common/limits/engine.ts';
import type { JobLine } from '../server/job.ts';
import { transferError } from './node-session.ts';

/** The caller validates the result before storing it. */
export async function readJob<T>(
  response: AsyncIterable<Buffer>,
  nodeName: string,
  onProgress?: JobOptions['onProgress'],
  onResult?: (result: T) => void,
): Promise<T> {
  let result: T | undefined;
  const limits = { maxLineBytes: TRANSFER_LIMITS.record.max };
  for await (const line of readJsonLines<JobLine<T>>(response, limits)) {
    if (line.error) throw transferError(nodeName, line.error);
    if (line.progress) onProgress?.(safeProgress(line.progress));
    if (line.result === undefined) continue;
    result = line.result;
    onResult?.(result);
  }
  if (result !== undefined) return result;
  throw new SwarmError('SWM_UNAVAILABLE', `node ${nodeName} sent an incomplete response`);
}

function safeProgress({ bytes, step, totalBytes }: JobProgress): JobProgress {
  return {
    step: step === 'snapshot' ? step : 'transfer',
    bytes: safeCount(bytes),
    totalBytes: safeCount(totalBytes),
  };
}
