import type { Clock } from '../../../../common/async/clock.ts';
import { KeyedLock } from '../../../../common/async/keyed-lock.ts';
import { retry } from '../../../../common/async/retry.ts';
import { isSwarmError, SwarmError } from '../../../../common/base/errors.ts';
import type { Logger } from '../../../../common/log/logger.ts';
import { isLocked } from '../../containerd/errors.ts';
import type { Exchange } from '../exchange/exchange.ts';
import type { Survey } from '../exchange/survey.ts';
import type { Repository } from '../registry/registry.ts';
import type { ContentStore, WriteOptions } from '../store/content.ts';
import type { Descriptor } from '../store/types.ts';
import type { ActivePulls } from './active-pulls.ts';
import type { LayerProgress } from './layer-progress.ts';
import { RETRY_STEP_MS, withRetries } from './retries.ts';

export interface BlobFetcherComponents {
  readonly content: ContentStore;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Without it, all comes from the registry. */
  readonly exchange?: Exchange | undefined;
}

export interface FetchInit {
  /** Undefined for an image that only members have. */
  readonly repository: Repository | undefined;
  /** Of the image that the blob is part of; without it, members are not asked. */
  readonly survey?: Survey | undefined;
  readonly lease: string;
  readonly line?: LayerProgress;
  readonly activePulls?: ActivePulls;
  readonly signal?: AbortSignal;
}

/** Downloads blobs into the content store, each once at a time, going on where it broke off. */
export class BlobFetcher {
  readonly #parts: BlobFetcherComponents;
  readonly #lock = new KeyedLock();

  constructor(components: BlobFetcherComponents) {
    this.#parts = components;
  }

  async fetch(blob: Descriptor, init: FetchInit): Promise<void> {
    const { digest } = blob;
    // The lock is free between attempts, since another pull may have a source that works.
    await withRetries(this.#parts, { ...init, digest }, () =>
      this.#lock.run(digest, () => this.#once(blob, init)),
    );
  }

  async #once(blob: Descriptor, init: FetchInit): Promise<void> {
    const { exchange } = this.#parts;
    const { repository, survey } = init;
    init.signal?.throwIfAborted();
    if (!exchange || !survey) {
      return this.#fromRegistry(blob, init);
    }
    const download = exchange.begin(blob);
    let isWhole = false;
    let from: string | undefined;
    const onSource = (nodeId: string | undefined) => {
      from = nodeId;
    };
    try {
      const onWritten = (end: number) => {
        download.moveTo(end);
        // Not before it is known who has the rest.
        if (from ?? repository) init.activePulls?.moved(blob.digest, end, from);
      };
      await this.#write(blob, { ...init, onWritten }, (offset) => {
        return exchange.blob(blob, offset, { ...init, survey, onSource });
      });
      isWhole = true;
    } catch (error) {
      // A member sent something else, by mistake or not.
      if (!repository || !isSwarmError(error, 'SWM_INVALID_ARGUMENT')) throw error;
      await this.#fromRegistry(blob, init);
    } finally {
      exchange.end(download, { isWhole });
    }
  }

  async #fromRegistry(blob: Descriptor, init: FetchInit): Promise<void> {
    const { repository } = init;
    try {
      await this.#write(blob, init, (offset) => registryBlob(repository, blob, offset));
    } catch (error) {
      // A mirror may have cached a corrupt blob.
      if (!isSwarmError(error, 'SWM_INVALID_ARGUMENT') || !repository?.skipMirror()) throw error;
      await this.#fromRegistry(blob, init);
    }
  }

  async #write(
    { digest, size }: Descriptor,
    init: FetchInit & Pick<WriteOptions, 'onWritten'>,
    source: (offset: number) => AsyncIterable<Uint8Array>,
  ): Promise<void> {
    const { clock, content } = this.#parts;
    const { lease, line, onWritten, signal } = init;
    const options: WriteOptions = {
      ...{ ref: `layer-${digest}`, lease, expected: { digest, size } },
      ...(signal ? { signal } : {}),
      ...(onWritten ? { onWritten } : {}),
    };
    const write = () =>
      content.write(
        (offset) => line?.track('Downloading', source(offset), offset) ?? source(offset),
        options,
      );
    const onRetry = () => line?.status('Waiting');
    // The lock is that of a write which has just ended, or of another daemon on this containerd.
    await retry(clock, { delayMs: RETRY_STEP_MS, isRetryable: isLocked, onRetry, signal }, write);
  }
}

function registryBlob(
  repository: Repository | undefined,
  blob: Descriptor,
  offset: number,
): AsyncIterable<Uint8Array> {
  if (repository) return repository.blob(blob, offset);
  throw new SwarmError(
    'SWM_NOT_FOUND',
    `image blob ${blob.digest} is not available from any registry`,
  );
}
