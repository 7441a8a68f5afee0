import type { IncomingMessage } from 'node:http';
import { RESPONSE_LIMITS } from '../../common/limits/http.ts';
import type { CopyOptions, CopyProgress, Transfer, VolumeCopier } from '../../manager/index.ts';
import type { ErrorBody } from '../api/http/errors.ts';
import { safeCount } from './node-job.ts';
import { type NodeAccess, readText, transferError, withNodeSession } from './node-session.ts';
import { COPY_PATH, TRANSFER_PATH, type TransferStep } from './protocol.ts';
import { jsonLines, responseText } from './response.ts';

export interface NodeVolumeCopierComponents extends NodeAccess {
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

  #session(
    { epoch, id, isStamped = false, volume }: Transfer,
    signal: AbortSignal,
    work: (call: Call) => Promise<void>,
  ): Promise<void> {
    return withNodeSession(this.#components, signal, (call) =>
      work((nodeId, step, body) => {
        const query = { step, id, volume, epoch: `${epoch}`, stamped: `${isStamped}` };
        return call(nodeId, `${TRANSFER_PATH}?${new URLSearchParams(query)}`, body);
      }),
    );
  }
}

function withCounts(progress: CopyProgress, line: Partial<CopyProgress>): CopyProgress {
  const count = (key: keyof CopyProgress) => safeCount(line[key], progress[key]);
  return {
    bytes: count('bytes'),
    totalBytes: count('totalBytes'),
    files: count('files'),
    totalFiles: count('totalFiles'),
  };
}
