import type { IncomingMessage } from 'node:http';
import type { Readable } from 'node:stream';
import { RESPONSE_LIMITS } from '../../../common/limits/http.ts';
import type { CopyOptions, Transfer, VolumeCopier } from '../../../manager/index.ts';
import { COPY_PATH, TRANSFER_PATH, type TransferStep } from '../protocol.ts';
import { responseText } from '../response.ts';
import { type NodeAccess, readText, withNodeSession } from './node-session.ts';
import { relayPass } from './relay-pass.ts';

export interface NodeVolumeCopierComponents extends NodeAccess {
  /** The images of the tasks that will follow the volume. */
  readonly imagesOf: (transfer: Transfer) => readonly string[];
}

type Call = (
  nodeId: string,
  step: TransferStep,
  body?: string | Readable,
  parameters?: Record<string, string>,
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
    const { fromNodeId, isStamped = false, toNodeId } = transfer;
    return this.#session(transfer, signal, async (call) => {
      const data = isStamped ? await readText(await call(fromNodeId, 'data-id')) : '';
      await relayPass({
        index: () => call(toNodeId, 'index', undefined, { data }),
        send: (body) => call(fromNodeId, isFinal ? 'send-final' : 'send', body),
        receive: (body) => call(toNodeId, 'receive', body),
        hasProbes: isStamped,
        targetName: this.#components.nodeName(toNodeId),
        onProgress,
      });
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
    { epoch, id, isStamped = false, mayShrink, volume }: Transfer,
    signal: AbortSignal,
    work: (call: Call) => Promise<void>,
  ): Promise<void> {
    return withNodeSession(this.#components, signal, (call) =>
      work((nodeId, step, body, parameters) => {
        const query = {
          step,
          id,
          volume,
          epoch: `${epoch}`,
          stamped: `${isStamped}`,
          ...(mayShrink && { 'may-shrink': 'true' }),
          ...parameters,
        };
        return call(nodeId, `${TRANSFER_PATH}?${new URLSearchParams(query)}`, body);
      }),
    );
  }
}
