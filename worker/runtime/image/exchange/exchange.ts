import { onAbort } from '../../../../common/async/abort.ts';
import type { Clock, Timer } from '../../../../common/async/clock.ts';
import { within } from '../../../../common/async/deadline.ts';
import { errorMessage, SwarmError } from '../../../../common/base/errors.ts';
import { type Random, shuffled } from '../../../../common/base/random.ts';
import type { Logger } from '../../../../common/log/logger.ts';
import type { ContainerdClient } from '../../containerd/client.ts';
import type { Repository } from '../registry/registry.ts';
import type { ContentStore } from '../store/content.ts';
import { readDocument, sha256 } from '../store/documents.ts';
import type { ImageStore } from '../store/store.ts';
import type { Descriptor } from '../store/types.ts';
import { BlobSource } from './blob-source.ts';
import { type Download, Downloads } from './downloads.ts';
import { MemberClient } from './member-client.ts';
import { MemberServer } from './member-server.ts';
import type { Members } from './members.ts';
import { keyOf } from './proof.ts';
import { REPORT_INTERVAL_MS, Route } from './route.ts';
import { Survey } from './survey.ts';
import { REGISTRY, Tracker } from './tracker.ts';

/** Sooner had from the registry than found elsewhere. */
const SMALL_BYTES = 256 * 1024;
const PARALLEL_QUERIES = 20;
const RESPONSE_TIMEOUT_MS = 4_000;

export interface ExchangeComponents {
  readonly members: Members;
  readonly client: ContainerdClient;
  readonly content: ContentStore;
  readonly images: ImageStore;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

export interface BlobInit {
  /** Undefined for an image that no registry has. */
  readonly repository: Repository | undefined;
  readonly survey: Survey;
  readonly signal?: AbortSignal | undefined;
  /** Told where it comes from now: a node id, or undefined for the registry. */
  readonly onSource?: ((nodeId: string | undefined) => void) | undefined;
}

/** Members of a swarm give each other the content of images, so that a registry is asked once. */
export class Exchange {
  readonly #parts: ExchangeComponents;
  readonly #downloads = new Downloads();
  readonly #client: MemberClient;
  readonly #tracker: Tracker;
  readonly #blobSource: BlobSource;

  constructor(components: ExchangeComponents) {
    const { members } = components;
    this.#parts = components;
    this.#client = new MemberClient({ members });
    this.#tracker = new Tracker(components);
    this.#blobSource = new BlobSource({ ...components, downloads: this.#downloads });
    new MemberServer({ ...components, blobSource: this.#blobSource, tracker: this.#tracker });
  }

  async close(): Promise<void> {
    await this.#client.close();
  }

  survey(digests: readonly string[], origin?: string): Survey {
    return new Survey({ ...this.#parts, client: this.#client }, { digests, origin });
  }

  /** From now on others can have what comes of it. To be ended. */
  begin(blob: Descriptor): Download {
    return this.#downloads.begin(blob);
  }

  end(download: Download, { isWhole }: { isWhole: boolean }): void {
    if (isWhole) this.#blobSource.add(download.digest);
    this.#downloads.end(download);
  }

  /** Those of the nodes that have the image of a manifest or index, and may give it away. */
  async holders(digest: string, nodeIds: readonly string[]): Promise<string[]> {
    const { clock, members } = this.#parts;
    const keys = [keyOf(digest)];
    const late = () => new Error('no response');
    const answers = nodeIds.map(async (nodeId) => {
      if (nodeId === members.nodeId) return this.#blobSource.has(keys);
      return within(clock, { ms: RESPONSE_TIMEOUT_MS, late }, () =>
        this.#client.holdings(nodeId, keys),
      );
    });
    const held = await Promise.allSettled(answers);
    return nodeIds.filter((_, i) => {
      const answer = held[i];
      return answer?.status === 'fulfilled' && answer.value.length > 0;
    });
  }

  /** The bytes of a blob from `start` on. What comes is not proven to be it. */
  async *blob(blob: Descriptor, start: number, init: BlobInit): AsyncGenerator<Uint8Array> {
    const { digest, size } = blob;
    const { repository, survey, signal, onSource } = init;
    if (repository && size - start < SMALL_BYTES) return yield* repository.blob(blob, start);
    const components = { ...this.#parts, client: this.#client, tracker: this.#tracker };
    const route = new Route(components, {
      digest,
      size,
      registry: repository !== undefined,
      survey,
    });
    let failure: unknown;
    for (let at = start; at < size; ) {
      signal?.throwIfAborted();
      const from = await route.choose(at);
      if (from === undefined) throw failure ?? notAvailable(digest);
      onSource?.(from === REGISTRY ? undefined : from);
      const isRegistry = from === REGISTRY && repository !== undefined;
      const leaving = new AbortController();
      const forget = signal && onAbort(signal, () => leaving.abort(signal.reason));
      const source = isRegistry
        ? repository.blob(blob, at)
        : this.#client.blob(from, digest, at, leaving.signal);
      try {
        for await (const piece of this.#along(route, source, at)) {
          at += piece.length;
          yield piece;
        }
      } catch (error) {
        signal?.throwIfAborted();
        if (isRegistry) failure = error;
        const err = errorMessage(error);
        this.#parts.logger.debug(
          { digest, from, at, err },
          'blob download failed, trying another source',
        );
        route.failed();
      } finally {
        forget?.();
        // It may have been left while its next piece was awaited, and that may never come.
        leaving.abort();
      }
    }
    void route.finish();
  }

  /** What comes from `source`, until the rest is to come from another one. */
  async *#along(
    route: Route,
    source: AsyncGenerator<Uint8Array>,
    start: number,
  ): AsyncGenerator<Uint8Array> {
    const { clock } = this.#parts;
    let at = start;
    let next = source.next();
    // One timer for all pieces of a second. A promise that they raced would keep them all in memory.
    let turn: Timer | undefined;
    let wake = () => {};
    const onTurn = () => {
      turn = undefined;
      wake();
    };
    try {
      while (!route.isBetterElsewhere) {
        const askedAt = clock.monotonic();
        turn ??= clock.setTimer(REPORT_INTERVAL_MS, onTurn);
        const result = await new Promise<Awaited<typeof next> | undefined>((resolve, reject) => {
          wake = () => resolve(undefined);
          next.then(resolve, reject);
        });
        const waitedMs = clock.monotonic() - askedAt;
        if (result?.done) return;
        if (result) {
          at += result.value.length;
          yield result.value;
          next = source.next();
        }
        route.tell(at, waitedMs);
      }
    } finally {
      turn?.cancel();
      // Not waited for: that would be until the next piece comes. Both fail when the connection is ended.
      next.catch(() => undefined);
      source.return(undefined).catch(() => undefined);
    }
  }

  /** A manifest or index that a member has, and that it may give to everybody who knows the digest. */
  async document(digest: string): Promise<{ data: Buffer; nodeId: string } | undefined> {
    const { members, random } = this.#parts;
    const others = shuffled(random, members.others());
    for (let at = 0; at < others.length; at += PARALLEL_QUERIES) {
      const asked = others.slice(at, at + PARALLEL_QUERIES).map(async (nodeId) => {
        const data = await readDocument(this.#client.blob(nodeId, digest, 0), digest);
        if (sha256(data) !== digest)
          throw new Error(`node ${nodeId} returned content that does not match the digest`);
        return { data, nodeId };
      });
      const found = await Promise.any(asked).catch(() => undefined);
      if (found) return found;
    }
    return undefined;
  }
}

function notAvailable(digest: string): SwarmError {
  const message = `this image is not in a registry, and no reachable node has a complete copy (${digest} is missing)`;
  return new SwarmError('SWM_UNAVAILABLE', message);
}
