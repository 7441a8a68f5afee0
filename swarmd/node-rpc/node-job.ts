// A job is a request whose response is JSON lines: progress, then a result or an error.
import type { ServerResponse } from 'node:http';
import { readJsonLines } from '../../common/async/json-lines.ts';
import type { JobOptions, JobProgress } from '../../common/backups/snapshot.ts';
import { SwarmError } from '../../common/errors.ts';
import { TRANSFER_LIMITS } from '../../common/limits/engine.ts';
import { type ErrorBody, httpErrorOf } from '../api/http/errors.ts';
import { transferError } from './node-session.ts';

const HEARTBEAT_MS = 5_000;

export interface JobLine<T> {
  readonly progress?: JobProgress;
  readonly result?: T;
  readonly error?: ErrorBody;
}

/** On the node. The job is aborted when the manager disconnects. Never rejects. */
export async function serveJob(
  response: ServerResponse,
  run: (options: JobOptions) => Promise<unknown>,
): Promise<void> {
  const closed = new AbortController();
  response.once('close', () => closed.abort(new Error('the manager closed the connection')));
  const encode = (line: JobLine<unknown>) => `${JSON.stringify(line)}\n`;
  let last: JobProgress = { step: 'transfer', bytes: 0, totalBytes: 0 };
  const onProgress = (progress: JobProgress) => {
    last = progress;
    if (!response.writableNeedDrain && !response.writableEnded)
      response.write(encode({ progress }));
  };
  const heartbeat = setInterval(() => onProgress(last), HEARTBEAT_MS);
  try {
    response.end(encode({ result: (await run({ signal: closed.signal, onProgress })) ?? null }));
  } catch (cause) {
    const { status: _, ...error } = httpErrorOf(cause);
    response.end(encode({ error }));
  } finally {
    clearInterval(heartbeat);
  }
}

/** On the manager. The caller validates the result before storing it. */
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

/** Managers cannot decode a Raft entry with an unsafe integer. */
export function safeCount(value: unknown, fallback = 0): number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0 ? value : fallback;
}

function safeProgress({ bytes, step, totalBytes }: JobProgress): JobProgress {
  return {
    step: step === 'snapshot' ? step : 'transfer',
    bytes: safeCount(bytes),
    totalBytes: safeCount(totalBytes),
  };
}
