import { readdir, readFile, stat, statfs, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../../../common/async/clock.ts';
import { ignoreMissing } from '../../../../common/base/system-errors.ts';
import { IMAGE_GC_LIMITS } from '../../../../common/limits/image.ts';
import { unmountBelow } from '../../../runtime/rootfs.ts';
import { removePath } from '../remove-path.ts';
import type { Buildah, BuildahInit } from './buildah.ts';
import { type CachedImage, evictionOrder, expiredSteps } from './cache-policy.ts';

const SUPERSEDED_SHARE = 1 / 20;
/** buildah prints this many digits of an ID, or more. */
const SHORT_ID = 11;
const STEP_RESULT = /--> (?:Using cache )?([0-9a-f]{11,64})/g;
/** Bounds the time for which a removal delays the next build. */
const REMOVALS_MAX = 200;

/** A record of containers/storage. `buildah images` tells neither parents nor the sizes of layers. */
interface StorageRecord {
  readonly id: string;
  readonly layer?: string;
  readonly parent?: string;
  readonly 'diff-size'?: number;
}

/**
 * buildah's storage as an LRU cache. An image's last use is the time of its directory. The caller
 * serializes removals with builds.
 */
export class StepCache {
  readonly #parts: { clock: Clock; buildah: Buildah };
  readonly #init: Pick<BuildahInit, 'root' | 'runRoot'>;
  readonly #imagesDir: string;
  /** The short IDs that the latest successful build of each name used, oldest first. */
  readonly #current = new Map<string, ReadonlySet<string>>();
  /** Those of the running build. */
  #used = new Set<string>();

  constructor(
    components: { clock: Clock; buildah: Buildah },
    init: Pick<BuildahInit, 'root' | 'runRoot'>,
  ) {
    this.#parts = components;
    this.#init = init;
    this.#imagesDir = join(init.root, 'overlay-images');
  }

  use(id: string): void {
    this.#used.add(id.slice(0, SHORT_ID));
  }

  /** Only buildah's output names the cached steps of earlier stages. */
  useFromOutput(text: string): void {
    for (const [, id = ''] of text.matchAll(STEP_RESULT)) this.use(id);
  }

  /** Records the uses of a build. A failed build has no `name`, and supersedes nothing. */
  async endBuild(name: string | undefined): Promise<void> {
    const used = this.#used;
    this.#used = new Set();
    if (name !== undefined) {
      this.#current.delete(name);
      this.#current.set(name, used);
    }
    for (const old of [...this.#current.keys()].slice(0, -IMAGE_GC_LIMITS.currentBuilds.max))
      this.#current.delete(old);
    const now = new Date(this.#parts.clock.now());
    const ids = [...(await this.ids())].filter((id) => used.has(id.slice(0, SHORT_ID)));
    for (const dir of [this.#init.root, ...ids.map((id) => join(this.#imagesDir, id))])
      await utimes(dir, now, now).catch(() => undefined);
  }

  async ids(): Promise<Set<string>> {
    const names = await readdir(this.#imagesDir).catch(() => []);
    return new Set(names.filter((name) => /^[0-9a-f]{64}$/.test(name)));
  }

  /** Resolves with whether it tried to remove anything. */
  async expire(usedSince: number): Promise<boolean> {
    const all = await this.#images();
    if (all.length === 0) return false;
    const { blocks, bsize } = await statfs(this.#init.root);
    const { supersededBytes, supersededSteps } = IMAGE_GC_LIMITS;
    const bytes = Math.min(supersededBytes.max, blocks * bsize * SUPERSEDED_SHARE);
    // After a restart, no image is known to be current until the next build.
    const sizes =
      this.#current.size > 0
        ? { bytes, images: supersededSteps.max }
        : { bytes: Infinity, images: Infinity };
    return this.#remove(expiredSteps(all, { ...sizes, usedSince }));
  }

  async removeSuperseded(): Promise<boolean> {
    const all = await this.#images().catch(() => []);
    return this.#remove(evictionOrder(all).filter(({ isCurrent }) => !isCurrent));
  }

  /** Needs no free space, unlike buildah. Resolves with whether there was an image. */
  async clear(): Promise<boolean> {
    const { size } = await this.ids();
    this.#current.clear();
    for (const dir of [this.#init.root, this.#init.runRoot]) {
      if (!(await stat(dir).catch(ignoreMissing))) continue;
      unmountBelow(dir);
      await removePath(dir);
    }
    return size > 0;
  }

  async #remove(images: readonly CachedImage[]): Promise<boolean> {
    if (images.length === 0) return false;
    const ids = images.slice(0, REMOVALS_MAX).map(({ id }) => id);
    // buildah also removes unused parents, and then fails for their IDs after removing the rest.
    await this.#parts.buildah
      .run(['rmi', '--force', ...ids], { tmpDir: this.#init.runRoot })
      .catch(() => undefined);
    return true;
  }

  async #images(): Promise<CachedImage[]> {
    const byId = new Map((await this.#records('layers')).map((layer) => [layer.id, layer]));
    const current = new Set([...this.#current.values()].flatMap((ids) => [...ids]));
    const images: CachedImage[] = [];
    for (const { id, layer = '' } of await this.#records('images')) {
      const layers: CachedImage['layers'][number][] = [];
      for (
        let at = byId.get(layer);
        at && layers.length < byId.size;
        at = byId.get(at.parent ?? '')
      )
        layers.push({ id: at.id, bytes: at['diff-size'] ?? 0 });
      const usedAt = (await stat(join(this.#imagesDir, id)).catch(ignoreMissing))?.mtimeMs ?? 0;
      images.push({ id, layers, usedAt, isCurrent: current.has(id.slice(0, SHORT_ID)) });
    }
    return images;
  }

  async #records(kind: 'images' | 'layers'): Promise<StorageRecord[]> {
    const path = join(this.#init.root, `overlay-${kind}`, `${kind}.json`);
    return JSON.parse((await readFile(path, 'utf8').catch(ignoreMissing)) || '[]') ?? [];
  }
}
