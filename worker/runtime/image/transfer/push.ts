import { onAbort } from '../../../../common/async/abort.ts';
import type { Clock } from '../../../../common/async/clock.ts';
import { Semaphore } from '../../../../common/async/semaphore.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import {
  familiarName,
  familiarReference,
  type Reference,
} from '../../../../common/docker/images/reference.ts';
import type { Logger } from '../../../../common/log/logger.ts';
import { Backoff } from '../registry/backoff.ts';
import type { RegistryHostInit } from '../registry/host.ts';
import { PushTarget } from '../registry/push-target.ts';
import type { ContentStore } from '../store/content.ts';
import { parseReference } from '../store/reference.ts';
import type { ImageName, ImageStore } from '../store/store.ts';
import type { Descriptor, Progress, RegistryAuth } from '../store/types.ts';
import { LayerProgress } from './layer-progress.ts';
import { withRetries } from './retries.ts';

const PARALLEL_UPLOADS = 5;

export interface PusherComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly content: ContentStore;
  readonly images: ImageStore;
}

export interface PushOptions {
  readonly auth?: RegistryAuth | undefined;
  readonly progress: Progress;
  readonly signal?: AbortSignal | undefined;
}

interface PushContext {
  readonly target: PushTarget;
  /** By the digest of a layer: another repository of the registry that has it. */
  readonly sources: ReadonlyMap<string, string>;
  readonly progress: Progress;
  readonly signal: AbortSignal;
}

/** Brings images to registries: blobs that are missing there as they are here, then the manifest. */
export class Pusher {
  readonly #parts: PusherComponents;
  readonly #hosts: RegistryHostInit;
  readonly #backoff: Backoff;

  constructor(components: PusherComponents, init: RegistryHostInit) {
    this.#parts = components;
    this.#hosts = init;
    this.#backoff = new Backoff(components);
  }

  /** One tag, or all of the repository when `reference` has none. Throws SWM_NOT_FOUND for neither. */
  async push(reference: Reference, { auth, progress, signal }: PushOptions): Promise<void> {
    if (reference.digest) {
      throw new SwarmError('SWM_INVALID_ARGUMENT', 'cannot push a digest reference');
    }
    progress({ status: `The push refers to repository [${reference.domain}/${reference.path}]` });
    const names = (await this.#parts.images.list()).flatMap((image) => image.names);
    const tags = chooseTags(names, reference);
    const sources = await this.#sources(names, reference, tags);
    // What is on its way ends with the first failure.
    const end = new AbortController();
    const forget = signal && onAbort(signal, () => end.abort(signal.reason));
    const target = new PushTarget(reference, {
      ...this.#hosts,
      auth,
      backoff: this.#backoff,
      signal: end.signal,
      sources: [...new Set(sources.values())],
    });
    try {
      // What is wrong with all of it is told at once, and not tried again for each blob.
      await target.connect();
      const context = { target, sources, progress, signal: end.signal };
      for (const name of tags) await this.#pushTag(name, context);
    } finally {
      forget?.();
      end.abort(new Error('the push has ended'));
    }
  }

  /** From where the registry may take layers of `tags`: what was pulled from it or pushed to it. */
  async #sources(
    names: readonly ImageName[],
    { domain, path }: Reference,
    tags: readonly ImageName[],
  ): Promise<Map<string, string>> {
    const layersOf = async ({ target }: ImageName) =>
      (await this.#parts.images.load(target)).manifest.layers.map(({ digest }) => digest);
    const wanted = new Set((await Promise.all(tags.map(layersOf))).flat());
    const sources = new Map<string, string>();
    for (const name of names.filter(({ repoDigest }) => repoDigest !== '')) {
      const other = parseReference(name.name);
      if (other.domain !== domain || other.path === path) continue;
      for (const digest of await layersOf(name)) {
        if (wanted.has(digest)) sources.set(digest, other.path);
      }
    }
    return sources;
  }

  async #pushTag(name: ImageName, context: PushContext): Promise<void> {
    const { clock, content, images } = this.#parts;
    const { progress, target } = context;
    const { config, manifest } = await images.load(name.target);
    const layers = manifest.layers.map((layer, index) => {
      const init = { digest: config.rootfs.diff_ids[index] as string, total: layer.size };
      const line = new LayerProgress({ progress, now: () => clock.monotonic() }, init);
      return [layer.digest, { layer, line }] as const;
    });
    // A layer may be in an image twice.
    const uploads = [...new Map(layers).values()];
    for (const { line } of uploads) line.status('Preparing');
    for (const { line } of uploads.slice(PARALLEL_UPLOADS)) line.status('Waiting');
    const limit = new Semaphore(PARALLEL_UPLOADS);
    await Promise.all(
      uploads.map(({ layer, line }) => limit.run(() => this.#pushBlob(layer, context, line))),
    );
    await this.#pushBlob(manifest.config, context);
    const { digest, mediaType, size } = name.target;
    const tag = parseReference(name.name).tag as string;
    await target.putManifest(tag, mediaType, await content.read(digest));
    await this.#remember(name);
    progress({ status: `${tag}: digest: ${digest} size: ${size}` });
    progress({ progressDetail: {}, aux: { Tag: tag, Digest: digest, Size: size } });
  }

  /** The tag has this digest at its registry now, unless it has got another image meanwhile. */
  async #remember({ name, target }: ImageName): Promise<void> {
    const { images } = this.#parts;
    const current = await images.get(name);
    if (current?.target.digest === target.digest) await images.setName(name, target, target.digest);
  }

  async #pushBlob(blob: Descriptor, context: PushContext, line?: LayerProgress): Promise<void> {
    const { signal, sources, target } = context;
    const { digest } = blob;
    await withRetries(this.#parts, { digest, line, signal }, async () => {
      signal.throwIfAborted();
      if (await target.has(digest)) return line?.status('Layer already exists');
      const source = sources.get(digest);
      const location = await target.begin(digest, source);
      if (location === undefined) return line?.status(`Mounted from ${source}`);
      await this.#upload(location, blob, context, line);
      line?.status('Pushed');
    });
  }

  async #upload(
    location: string,
    blob: Descriptor,
    { target }: PushContext,
    line: LayerProgress | undefined,
  ): Promise<void> {
    const { content } = this.#parts;
    if (!(await content.has(blob.digest))) {
      throw new SwarmError('SWM_NOT_FOUND', `image blob ${blob.digest} is not on this node`, {
        hint: 'Pull the image again.',
      });
    }
    const read = () => content.stream(blob.digest);
    await target.upload(location, blob, () => line?.track('Pushing', read()) ?? read());
  }
}

function chooseTags(names: readonly ImageName[], reference: Reference): ImageName[] {
  const repository = `${reference.domain}/${reference.path}:`;
  const tags = names.filter(({ name }) => name.startsWith(repository));
  if (tags.length === 0) {
    const message = `An image does not exist locally with the tag: ${familiarName(reference)}`;
    throw new SwarmError('SWM_NOT_FOUND', message);
  }
  if (reference.tag === undefined) return tags;
  const tag = tags.find(({ name }) => name === `${repository}${reference.tag}`);
  if (tag) return [tag];
  throw new SwarmError('SWM_NOT_FOUND', `tag does not exist: ${familiarReference(reference)}`);
}
