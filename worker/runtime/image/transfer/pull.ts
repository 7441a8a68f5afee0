import type { Clock } from '../../../../common/async/clock.ts';
import { endsWithin, within } from '../../../../common/async/deadline.ts';
import { Semaphore } from '../../../../common/async/semaphore.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import type { ProgressMessage } from '../../../../common/docker/images/pull-progress.ts';
import {
  canonicalName,
  familiarName,
  familiarReference,
  type Reference,
} from '../../../../common/docker/images/reference.ts';
import {
  checkImageOwner,
  UPLOADS_DOMAIN,
} from '../../../../common/docker/images/uploaded-images.ts';
import type { Logger } from '../../../../common/log/logger.ts';
import type { ContainerdClient } from '../../containerd/client.ts';
import { LOCAL_ONLY_LABEL, PRIVATE_LABEL } from '../exchange/blob-source.ts';
import type { Exchange } from '../exchange/exchange.ts';
import { Backoff } from '../registry/backoff.ts';
import type { RegistryHostInit } from '../registry/host.ts';
import { Repository } from '../registry/registry.ts';
import type { Assembler } from '../store/assemble.ts';
import type { ContentStore } from '../store/content.ts';
import { explainDiskFull } from '../store/disk-full.ts';
import {
  type FetchedManifest,
  parseImageConfig,
  parseManifest,
  sha256,
} from '../store/documents.ts';
import { CONTENT_REFERENCE } from '../store/gc-labels.ts';
import { checkDocumentLimits, checkManifestLimits } from '../store/image-limits.ts';
import { platformText } from '../store/platform.ts';
import { isIdAsName } from '../store/reference.ts';
import type { ImageStore, StoredImage } from '../store/store.ts';
import type { TagHistory } from '../store/tag-history.ts';
import type { Progress, PullState, RegistryAuth } from '../store/types.ts';
import { type ImageConfig, ownerOf, type Platform } from '../store/types.ts';
import { chainIds, type Unpacker } from '../store/unpack.ts';
import { ActivePulls } from './active-pulls.ts';
import { BlobFetcher } from './blob-fetcher.ts';
import { type Distribution, describe, localDistribution } from './distribution.ts';
import { ImageSource } from './image-source.ts';
import { LayerProgress } from './layer-progress.ts';
import { PullLeases } from './pull-leases.ts';
import { type Selection, selectManifest } from './select-manifest.ts';
import { SharedWork } from './shared-work.ts';

const PARALLEL_DOWNLOADS = 4;
/** The CLI waits for this before it makes a service. */
const DISTRIBUTION_TIMEOUT_MS = 15_000;
/** After this, a caller that knows an earlier digest may assume an outage. */
const OVERDUE_MS = 5_000;
const SLOW_REGISTRIES_MAX = 1_000;
/** How long a finished pull waits for the registry's digest of its tag. */
const TAG_CHECK_TIMEOUT_MS = 1_000;

export interface PullerComponents {
  readonly client: ContainerdClient;
  readonly content: ContentStore;
  readonly images: ImageStore;
  readonly tags: TagHistory;
  readonly unpacker: Unpacker;
  readonly assembler: Assembler;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly newLeaseId: () => string;
  /** Undefined where no other node is to be asked. */
  readonly exchange?: Exchange | undefined;
}

export interface PullOptions {
  readonly platform: Platform;
  /** The user named the platform, so an image for another one is an error. */
  readonly isPlatformRequired?: boolean;
  /** As in `ImageSourceInit`. */
  readonly asksRegistryFirst?: boolean;
  readonly auth?: RegistryAuth | undefined;
  readonly progress?: Progress | undefined;
  readonly onPullState?: ((pullState: PullState) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

type PullEvent = ProgressMessage | { readonly pullState: PullState };

/** Brings images from registries. Pulls of the same image at the same time are one. */
export class Puller {
  readonly #parts: PullerComponents;
  readonly #hosts: RegistryHostInit;
  readonly #backoff: Backoff;
  readonly #fetcher: BlobFetcher;
  readonly #builtRepositories = new Set<string>();
  /** Registries whose last answer came late. */
  readonly #slow = new Set<string>();
  readonly #leases: PullLeases;
  readonly #shared = new SharedWork<PullEvent, StoredImage>({
    replayed: (event) => !('pullState' in event) && event.progress === undefined,
  });

  constructor(components: PullerComponents, init: RegistryHostInit) {
    this.#parts = components;
    this.#hosts = init;
    this.#backoff = new Backoff(components);
    this.#fetcher = new BlobFetcher(components);
    this.#leases = new PullLeases(components);
  }

  pull(reference: Reference, options: PullOptions): Promise<StoredImage> {
    const { asksRegistryFirst, auth, isPlatformRequired, onPullState, platform, progress, signal } =
      options;
    const listener = (event: PullEvent) =>
      'pullState' in event ? onPullState?.(event.pullState) : progress?.(event);
    // Credentials are part of the key: nobody gets an image through somebody else's.
    const identity = auth ? sha256(Buffer.from(JSON.stringify(auth))) : '';
    const key = [
      canonicalName(reference),
      platformText(platform),
      identity,
      Boolean(isPlatformRequired),
      Boolean(asksRegistryFirst),
    ].join(' ');
    return this.#shared.join(
      key,
      (notify, shared) => {
        const onPullState = (pullState: PullState) => notify({ pullState });
        const work = { ...options, progress: notify, onPullState, signal: shared };
        return this.#pull(reference, work);
      },
      { listener, ...(signal ? { signal } : {}) },
    );
  }

  /** Gives up what pulls that were cut off have brought. */
  dropUnfinished(): Promise<void> {
    return this.#leases.releaseAll();
  }

  /**
   * What a registry has under a name, without pulling it. Throws SWM_TIMEOUT after 15 s. Calls
   * `onOverdue` before that, unless the registry is known to be slow or its mirrors may take the time.
   */
  async distribution(
    reference: Reference,
    auth?: RegistryAuth,
    onOverdue?: (error: SwarmError) => void,
  ): Promise<Distribution> {
    const { clock } = this.#parts;
    const { domain } = reference;
    const timeout = (ms: number) =>
      new SwarmError(
        'SWM_TIMEOUT',
        `${domain} did not return the manifest of ${familiarReference(reference)} within ${ms / 1000} s`,
      );
    const isSlow =
      this.#slow.has(domain) || this.#hosts.mirrors?.some(({ registry }) => registry === domain);
    const timer =
      onOverdue && !isSlow
        ? clock.setTimer(OVERDUE_MS, () => onOverdue(timeout(OVERDUE_MS)))
        : undefined;
    const start = clock.monotonic();
    const ms = DISTRIBUTION_TIMEOUT_MS;
    const found = await within(clock, { ms, late: () => timeout(ms) }, (signal) =>
      this.#look(reference, this.#open(reference, auth, signal)),
    ).finally(() => timer?.cancel());
    if (clock.monotonic() - start < OVERDUE_MS / 2) this.#slow.delete(domain);
    else if (this.#slow.size < SLOW_REGISTRIES_MAX) this.#slow.add(domain);
    if (!reference.digest) await this.#parts.tags.record(canonicalName(reference), found.digest);
    return found;
  }

  /** The same for what this node has under a name or an ID. */
  held(text: string): Promise<Distribution | undefined> {
    return localDistribution(this.#parts, text);
  }

  #open(reference: Reference, auth: RegistryAuth | undefined, signal: AbortSignal): Repository {
    if (reference.domain === UPLOADS_DOMAIN) {
      throw new SwarmError('SWM_NOT_FOUND', `no registry has ${familiarReference(reference)}`, {
        hint: 'An uploaded image is named by its digest.',
      });
    }
    const { content, logger } = this.#parts;
    const backoff = this.#backoff;
    return new Repository(reference, { ...this.#hosts, auth, backoff, content, logger, signal });
  }

  async #look(reference: Reference, repository: Repository): Promise<Distribution> {
    const { content } = this.#parts;
    const top = await repository.manifest(reference.digest ?? reference.tag ?? 'latest');
    return describe(top, async (digest) =>
      (await content.has(digest)) ? content.readJson(digest) : repository.json(digest),
    );
  }

  async #pull(
    reference: Reference,
    options: PullOptions & Pick<FetchContext, 'onPullState' | 'progress' | 'signal'>,
  ): Promise<StoredImage> {
    const { images } = this.#parts;
    const { asksRegistryFirst, auth, onPullState, platform, progress, signal } = options;
    const isUpload = reference.domain === UPLOADS_DOMAIN && reference.digest !== undefined;
    const repository =
      isUpload || isIdAsName(reference) ? undefined : this.#open(reference, auth, signal);
    const source = new ImageSource(
      { ...this.#parts, builtRepositories: this.#builtRepositories },
      { repository, asksRegistryFirst },
    );
    const name = canonicalName(reference);
    const before = await images.get(name);
    const top = await source.top(reference);
    const isRequired = options.isPlatformRequired ?? false;
    const selection = await selectManifest(source, top, { platform, isRequired });
    // Not before: some clients see a failure only when it is the first that they hear.
    const wanted = reference.digest ?? reference.tag ?? 'latest';
    progress({ status: `Pulling from ${reference.path}`, id: wanted });
    if (repository && !source.repository) {
      progress({
        status: `${reference.domain} did not supply the image: using a copy in the swarm`,
      });
    }
    const recorded = this.#recordTag(reference, source.repository, top.descriptor.digest);
    const pulled = this.#leases.run(top.descriptor.digest, async (lease) => {
      const labels = originLabels(source);
      const context = { name, source, labels, lease, onPullState, progress, signal };
      const stored = await this.#fetchImage(selection.manifest, context);
      await this.#keepIndexes(selection, { labels, lease });
      await images.setName(name, stored.manifestDescriptor, top.descriptor.digest);
      const origin = canonicalName({ ...reference, digest: top.descriptor.digest });
      if (source.repository) await images.setId(stored, { pulledFrom: origin });
      return stored;
    });
    const image = await pulled.catch((error: unknown) => {
      throw explainDiskFull(familiarName(reference), error);
    });
    await endsWithin(this.#parts.clock, TAG_CHECK_TIMEOUT_MS, recorded);
    const same = before?.target.digest === image.manifestDescriptor.digest;
    const familiar = familiarReference(reference);
    progress({ status: `Digest: ${top.descriptor.digest}` });
    progress({
      status: same
        ? `Status: Image is up to date for ${familiar}`
        : `Status: Downloaded newer image for ${familiar}`,
    });
    return image;
  }

  /** Any user can write any digest after a tag, so the registry is asked what the tag means. */
  async #recordTag(
    reference: Reference,
    repository: Repository | undefined,
    pulled: string,
  ): Promise<void> {
    const { digest, tag } = reference;
    const current = digest ? tag && (await repository?.resolve(tag)) : pulled;
    if (current)
      await this.#parts.tags.record(canonicalName({ ...reference, digest: undefined }), current);
  }

  /** Keeps the indexes as long as the manifest: for peers, and to compare a tag without a GET. */
  async #keepIndexes(
    { indexes, manifest }: Selection,
    init: { labels: Record<string, string>; lease: string },
  ): Promise<void> {
    const { content } = this.#parts;
    for (const { data, descriptor } of indexes) {
      const { digest } = await content.writeBuffer(data, descriptor.mediaType, init);
      // One label for each, since the indexes of several tags may list the same manifest.
      const label = `${CONTENT_REFERENCE}.index.${digest}`;
      await content.label(manifest.descriptor.digest, { [label]: digest });
    }
  }

  async #fetchImage(fetched: FetchedManifest, context: FetchContext): Promise<StoredImage> {
    const { assembler, clock, content, exchange, unpacker } = this.#parts;
    const { labels, lease, progress, signal, source } = context;
    const { origin, repository } = source;
    checkDocumentLimits(fetched.data, 'manifest');
    const manifest = parseManifest(fetched.data);
    checkManifestLimits(manifest);
    const activePulls = new ActivePulls(manifest.layers, context.onPullState);
    const digests = [manifest.config, ...manifest.layers].map(({ digest }) => digest);
    const init = { lease, repository, signal, survey: exchange?.survey(digests, origin) };
    const lines = manifest.layers.map(
      ({ digest, size }) =>
        new LayerProgress({ progress, now: () => clock.monotonic() }, { digest, total: size }),
    );
    for (const line of lines) line.status('Pulling fs layer');
    await this.#fetcher.fetch(manifest.config, init);
    // Before any label or record changes: the image may be stored here for another stack.
    const config = await content.read(manifest.config.digest);
    checkDocumentLimits(config, 'image config');
    checkImageOwner(context.name, ownerOf(parseImageConfig(config, manifest)));
    await content.writeBuffer(fetched.data, fetched.descriptor.mediaType, { labels, lease });
    const image = await assembler.admit(fetched.descriptor);
    checkOs(image.config);
    const chain = chainIds(image.config.rootfs.diff_ids);
    const limit = new Semaphore(PARALLEL_DOWNLOADS);
    const downloads = manifest.layers.map((layer, index) =>
      limit.run(async () => {
        const line = lines[index] as LayerProgress;
        signal.throwIfAborted();
        const known = await unpacker.has(chain[index] as string);
        const before = known && (await content.has(layer.digest));
        await this.#fetcher.fetch(layer, { ...init, line, activePulls });
        line.status(before ? 'Already exists' : 'Download complete');
        return before;
      }),
    );
    // The first failure is what the caller gets; the others must not go unheard of.
    for (const download of downloads) download.catch(() => {});
    return assembler.finish(fetched.descriptor, lease, {
      before: async (_layer, index) => {
        if (!(await downloads[index])) lines[index]?.status('Extracting');
      },
      after: async (_layer, index) => {
        if (!(await downloads[index])) lines[index]?.status('Pull complete');
      },
    });
  }
}

interface FetchContext {
  readonly name: string;
  readonly source: ImageSource;
  /** Of its documents. */
  readonly labels: Record<string, string>;
  readonly lease: string;
  readonly progress: Progress;
  readonly onPullState: (pullState: PullState) => void;
  readonly signal: AbortSignal;
}

function checkOs({ os }: ImageConfig): void {
  if (!os || os.toLowerCase() === 'linux') return;
  const message = `image operating system "${os}" cannot be used on this platform`;
  throw new SwarmError('SWM_INVALID_ARGUMENT', message);
}

/** What is not private to the member that gave it is not private here. */
function originLabels({ repository }: ImageSource): Record<string, string> {
  return {
    [PRIVATE_LABEL]: repository?.isPrivate ? 'yes' : '',
    [LOCAL_ONLY_LABEL]: repository ? '' : 'yes',
  };
}
