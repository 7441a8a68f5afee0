// A job is a request whose response is JSON lines: progress, then a result or an error.

import type { ServerResponse } from 'node:http';
import { systemClock } from '../../../common/async/clock.ts';
import { heartbeat } from '../../../common/data/backups/heartbeat.ts';
import type { JobOptions, JobProgress } from '../../../common/data/backups/snapshot.ts';
import { type ErrorBody, httpErrorOf } from '../../api/http/errors.ts';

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
  const { onProgress, stop } = heartbeat(systemClock, 'transfer', (progress) => {
    if (!response.writableNeedDrain && !response.writableEnded)
      response.write(encode({ progress }));
  });
  try {
    response.end(encode({ result: (await run({ signal: closed.signal, onProgress })) ?? null }));
  } catch (cause) {
    const { status: _, ...error } = httpErrorOf(cause);
    response.end(encode({ error }));
  } finally {
    stop();
  }
}
