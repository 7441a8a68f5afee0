import type { ClientRequest, IncomingMessage } from 'node:http';
import type { Readable } from 'node:stream';
import { onAbort, unlessAborted } from '../../../common/async/abort.ts';
import { readJsonLines } from '../../../common/async/json-lines.ts';
import {
  errorMessage,
  isErrorCode,
  isSwarmError,
  SwarmError,
} from '../../../common/base/errors.ts';
import { safeCount } from '../../../common/base/safe-count.ts';
import type { JobOptions, JobProgress } from '../../../common/data/backups/snapshot.ts';
import { TRANSFER_LIMITS } from '../../../common/limits/engine.ts';
import type { ErrorBody } from '../../api/http/errors.ts';
import type { NodeApiClient } from '../client.ts';
import { responseText } from '../response.ts';
import type { JobLine } from '../server/job.ts';

export interface NodeAccess {
  /** Throws if this node cannot call other nodes. */
  readonly engines: () => Pick<NodeApiClient, 'request'>;
  readonly nodeName: (nodeId: string) => string;
}

/** A POST. Rejects with the node's error unless the status is 200. */
export type NodeCall = (
  nodeId: string,
  path: string,
  body?: string | Readable,
) => Promise<IncomingMessage>;

/** Runs `work`, whose requests fail together and do not outlive it. */
export async function withNodeSession<T>(
  { engines, nodeName }: NodeAccess,
  signal: AbortSignal,
  work: (call: NodeCall) => Promise<T>,
): Promise<T> {
  const client = engines();
  const requests: ClientRequest[] = [];
  const failed = new AbortController();
  const forget = onAbort(signal, () => failed.abort(signal.reason));
  const call: NodeCall = async (nodeId, path, body) => {
    failed.signal.throwIfAborted();
    const request = client.request(nodeId, { method: 'POST', path });
    requests.push(request);
    const onError = (error: Error) => failed.abort(unreachable(nodeId, nodeName(nodeId), error));
    request.on('error', onError);
    if (typeof body === 'object') body.pipe(request);
    else request.end(body);
    const response = await new Promise<IncomingMessage>((resolve) => {
      request.once('response', (head) => resolve(head.on('error', onError)));
    });
    if (response.statusCode === 200) return response;
    throw transferError(nodeName(nodeId), JSON.parse(await readText(response)));
  };
  try {
    return await unlessAborted(work(call), failed.signal);
  } catch (error) {
    failed.abort(error);
    for (const request of requests) request.destroy();
    if (isSwarmError(error) || signal.aborted) throw error;
    throw new SwarmError('SWM_UNAVAILABLE', `the transfer failed: ${errorMessage(error)}`);
  } finally {
    forget();
  }
}

function unreachable(nodeId: string, name: string, cause: Error): SwarmError {
  const message = `no connection to node ${name}: ${cause.message.replaceAll(nodeId, name)}`;
  return new SwarmError('SWM_UNAVAILABLE', message, { cause });
}

export function readText(response: IncomingMessage): Promise<string> {
  return responseText(response, TRANSFER_LIMITS.record.max);
}

/** The error for a failed step on the node `name`. */
export function transferError(name: string, { code, message }: ErrorBody): SwarmError {
  // The router of an older release.
  if (message === 'page not found') {
    const hint = 'Upgrade that node first.';
    return new SwarmError('SWM_NOT_IMPLEMENTED', `node ${name} cannot transfer volumes`, { hint });
  }
  return new SwarmError(isErrorCode(code) ? code : 'SWM_INTERNAL', `node ${name}: ${message}`);
}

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
