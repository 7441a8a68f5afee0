// A job is a request whose response is JSON lines: progress, then a result or an error.
import type { ServerResponse } from 'node:http';
import type { JobOptions, JobProgress } from '../../common/backups/snapshot.ts';
import { type ErrorBody, httpErrorOf } from '../api/http/errors.ts';

const HEARTBEAT_MS = 5_000;

export interface JobLine<T> {
  readonly progress?: JobProgress;
  readonly result?: T;
  readonly error?: ErrorBody;
}

/** The job is aborted when the manager disconnects. Never rejects. */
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
