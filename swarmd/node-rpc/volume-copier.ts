import type { ClientRequest, IncomingMessage } from 'node:http';
import { onAbort, unlessAborted } from '../../common/async/abort.ts';
import { errorMessage, isErrorCode, isSwarmError, SwarmError } from '../../common/errors.ts';
import { TRANSFER_LIMITS } from '../../common/limits/engine.ts';
import { RESPONSE_LIMITS } from '../../common/limits/http.ts';
import type { CopyOptions, CopyProgress, Transfer, VolumeCopier } from '../../manager/index.ts';
import type { ErrorBody } from '../api/http/errors.ts';
import type { NodeApiClient } from './client.ts';
import { COPY_PATH, TRANSFER_PATH, type TransferStep } from './protocol.ts';
import { jsonLines, responseText } from './response.ts';

export interface NodeVolumeCopierComponents {
  /** Throws if this node cannot call other nodes. */
  readonly engines: () => Pick<NodeApiClient, 'request'>;
  readonly nodeName: (nodeId: string) => string;
  /** The images of the tasks that will follow the volume. */
  readonly imagesOf: (transfer: Transfer) => readonly string[];
}

type Call = (
  nodeId: string,
  step: TransferStep,
  body?: string | IncomingMessage,
) => Promise<IncomingMessage>;

/** Relays a volume between two nodes' engines, which accept requests only from managers. */
export class NodeVolumeCopier implements VolumeCopier {
  readonly #components: NodeVolumeCopierComponents;

  constructor(components: NodeVolumeCopierComponents) {
    this.#components = components;
  }

  check(transfer: Transfer, signal: AbortSignal): Promise<void> {
    return this.#session(transfer, signal, async (call) => {
      const offer = await readText(await call(transfer.fromNodeId, 'offer'));
      await readText(await call(transfer.toNodeId, 'admit', offer));
      this.#prefetchImages(transfer);
    });
  }

  copy(transfer: Transfer, { isFinal, onProgress, signal }: CopyOptions): Promise<void> {
    const { fromNodeId, toNodeId } = transfer;
    return this.#session(transfer, signal, async (call) => {
      const index = await call(toNodeId, 'index');
      const changes = call(fromNodeId, isFinal ? 'send-final' : 'send', index);
      let progress: CopyProgress = { bytes: 0, totalBytes: 0, files: 0, totalFiles: 0 };
      index.on('data', () => onProgress(progress));
      const report = await call(toNodeId, 'receive', await changes);
      for await (const line of jsonLines<Partial<CopyProgress> | ErrorBody>(report)) {
        if ('code' in line) throw transferError(this.#components.nodeName(toNodeId), line);
        progress = withCounts(progress, line);
        onProgress(progress);
      }
    });
  }

  install(transfer: Transfer, signal: AbortSignal): Promise<void> {
    return this.#session(transfer, signal, async (call) => {
      await readText(await call(transfer.toNodeId, 'install'));
    });
  }

  discard(transfer: Transfer, signal: AbortSignal): Promise<void> {
    return this.#session(transfer, signal, async (call) => {
      await readText(await call(transfer.toNodeId, 'discard'));
    });
  }

  /** Keeps the pull out of the downtime. Best effort: a task pulls what is missing, with its credentials. */
  #prefetchImages(transfer: Transfer): void {
    const { engines, imagesOf } = this.#components;
    for (const reference of new Set(imagesOf(transfer))) {
      const path = `${COPY_PATH}?${new URLSearchParams({ reference })}`;
      const request = engines().request(transfer.toNodeId, { method: 'POST', path });
      request
        .on('response', (response) => {
          responseText(response, RESPONSE_LIMITS.nodeAcknowledgement.max).catch(() => {});
        })
        .on('error', () => {});
      request.end();
    }
  }

  /** Runs `work`, whose requests fail together and do not outlive it. */
  async #session(
    { epoch, id, isStamped = false, volume }: Transfer,
    signal: AbortSignal,
    work: (call: Call) => Promise<void>,
  ): Promise<void> {
    const engines = this.#components.engines();
    const requests: ClientRequest[] = [];
    const failed = new AbortController();
    const forget = onAbort(signal, () => failed.abort(signal.reason));
    const call: Call = async (nodeId, step, body) => {
      failed.signal.throwIfAborted();
      const query = { step, id, volume, epoch: `${epoch}`, stamped: `${isStamped}` };
      const path = `${TRANSFER_PATH}?${new URLSearchParams(query)}`;
      const request = engines.request(nodeId, { method: 'POST', path });
      requests.push(request);
      const onError = (error: Error) => failed.abort(this.#unreachable(nodeId, error));
      request.on('error', onError);
      if (typeof body === 'object') body.pipe(request);
      else request.end(body);
      const response = await new Promise<IncomingMessage>((resolve) => {
        request.once('response', (head) => resolve(head.on('error', onError)));
      });
      if (response.statusCode === 200) return response;
      throw transferError(this.#components.nodeName(nodeId), JSON.parse(await readText(response)));
    };
    try {
      await unlessAborted(work(call), failed.signal);
    } catch (error) {
      failed.abort(error);
      for (const request of requests) request.destroy();
      if (isSwarmError(error) || signal.aborted) throw error;
      throw new SwarmError('SWM_UNAVAILABLE', `the transfer failed: ${errorMessage(error)}`);
    } finally {
      forget();
    }
  }

  #unreachable(nodeId: string, cause: Error): SwarmError {
    const name = this.#components.nodeName(nodeId);
    const message = `no connection to node ${name}: ${cause.message.replaceAll(nodeId, name)}`;
    return new SwarmError('SWM_UNAVAILABLE', message, { cause });
  }
}

/** Progress is stored, and managers cannot decode a Raft entry with an unsafe integer. */
function withCounts(progress: CopyProgress, line: Partial<CopyProgress>): CopyProgress {
  const count = (key: keyof CopyProgress) => {
    const value = line[key] ?? -1;
    return Number.isSafeInteger(value) && value >= 0 ? value : progress[key];
  };
  return {
    bytes: count('bytes'),
    totalBytes: count('totalBytes'),
    files: count('files'),
    totalFiles: count('totalFiles'),
  };
}

function readText(response: IncomingMessage): Promise<string> {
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
