import { statfs } from 'node:fs/promises';
import type { Clock } from '../../../common/async/clock.ts';
import { within } from '../../../common/async/deadline.ts';
import { KeyedLock } from '../../../common/async/keyed-lock.ts';
import { errorMessage, SwarmError } from '../../../common/base/errors.ts';
import type { UploadUsage } from '../../../common/docker/images/uploaded-images.ts';
import { UPLOAD_LIMITS } from '../../../common/limits/image.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { storeUpload } from '../../runtime/image/archive/upload.ts';
import type { NamedImage, StoredImage } from '../../runtime/image/store/store.ts';
import { type Descriptor, ownerOf } from '../../runtime/image/store/types.ts';
import { chainIds } from '../../runtime/image/store/unpack.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import type { LayerSizes } from './layer-sizes.ts';
import type { ImagesApi } from './types.ts';
import type { ImageUsage } from './usage.ts';

const COLLECT_INTERVAL_MS = 10 * 60_000;
/** Uploads leave the smaller of these free, for Raft and for other stacks. */
const FREE_SHARE = 1 / 10;
const FREE_BYTES = 2 * 2 ** 30;

export interface UploadsComponents {
  readonly clock: Clock;
  readonly runtime: Runtime;
  readonly imageUsage: ImageUsage;
  readonly sizes: LayerSizes;
  readonly prune: ImagesApi['prune'];
}

interface Usage {
  readonly images: number;
  readonly layers: ReadonlyMap<string, Descriptor>;
  readonly bytes: number;
  /** The disk space that an upload may take. */
  readonly freeBytes: number;
}

/** The limits and the garbage collection of the images that were uploaded for stacks. */
export class Uploads {
  readonly #parts: UploadsComponents;
  readonly #dir: string;
  readonly #startedAt: number;
  /** Concurrent uploads of a stack would each count on the same free space. */
  readonly #stacks = new KeyedLock();
  /** Monotonic; Infinity while the node has no uploaded image. */
  #collectAt = Infinity;

  /** `dir` is on the file system of the images. */
  constructor(components: UploadsComponents, init: { dir: string }) {
    this.#parts = components;
    this.#dir = init.dir;
    this.#startedAt = components.clock.now();
    this.scheduleCollection();
  }

  store(stack: string, body: AsyncIterable<Buffer>): Promise<StoredImage> {
    const { clock, imageUsage, runtime } = this.#parts;
    const { assembler, client, content, images } = runtime;
    return this.#stacks.run(stack, async () => {
      const usage = await this.#usage(stack);
      let added = 0;
      const reserve = (bytes: number) => {
        added += bytes;
        checkSpace(stack, usage, added);
      };
      const image = await storeUpload(
        { assembler, client, content, images, now: () => clock.now() },
        withIdleTimeout(clock, body),
        { stack, reserve, ownLayers: usage.layers, leaseId: runtime.newLeaseId() },
      );
      imageUsage.touch(image.id);
      this.scheduleCollection();
      return image;
    });
  }

  async usage(stack: string, layers: readonly string[] = []): Promise<UploadUsage> {
    const usage = await this.#usage(stack);
    const Architecture = this.#parts.runtime.platform.architecture;
    const known = layers.length > 0 && { Layers: layers.filter((one) => usage.layers.has(one)) };
    const result = { Images: usage.images, Bytes: usage.bytes, Architecture, ...known };
    try {
      checkSpace(stack, usage, 1);
      return result;
    } catch (error) {
      return { ...result, Refusal: `${errorMessage(error)}. ${(error as SwarmError).hint}` };
    }
  }

  scheduleCollection(): void {
    const due = this.#parts.clock.monotonic() + COLLECT_INTERVAL_MS;
    this.#collectAt = Math.min(this.#collectAt, due);
  }

  /** Removes the uploaded images that no service, revision or container has used for a while. */
  async collectIfDue(): Promise<void> {
    const { clock, imageUsage, prune, runtime } = this.#parts;
    if (clock.monotonic() < this.#collectAt) return;
    this.#collectAt = Infinity;
    let uploaded: NamedImage[] | undefined;
    try {
      uploaded = (await runtime.images.list()).filter(({ config }) => ownerOf(config));
    } finally {
      if (uploaded?.length !== 0) this.scheduleCollection();
    }
    for (const image of uploaded) {
      // Without a manager's answer, everything stays.
      const isNeeded = await imageUsage.isNeeded(image).catch(() => undefined);
      if (isNeeded === undefined) return;
      if (isNeeded) imageUsage.touch(image.id);
    }
    const ids = new Set(uploaded.map(({ id }) => id));
    const cutoff = clock.now() - UPLOAD_LIMITS.retention.max * 1000;
    const selects = ({ id }: { id: string }) =>
      ids.has(id) && Math.max(this.#startedAt, imageUsage.usedAt(id)) <= cutoff;
    // `dangling` spares an image that an admin has tagged.
    if (uploaded.some(selects)) await prune({ dangling: true, selects });
  }

  /** Counts each blob and each unpacked layer once. */
  async #usage(stack: string): Promise<Usage> {
    const { runtime, sizes } = this.#parts;
    const own = (await runtime.images.list()).filter(({ config }) => ownerOf(config) === stack);
    const blobs = own.flatMap(({ manifest }) => [manifest.config, ...manifest.layers]);
    const blobSizes = new Map(blobs.map(({ digest, size }) => [digest, size]));
    const layers = new Set(own.flatMap(({ config }) => chainIds(config.rootfs.diff_ids)));
    const { bavail, blocks, bsize } = await statfs(this.#dir);
    return {
      images: own.length,
      layers: new Map(
        own.flatMap(({ manifest }) => manifest.layers).map((one) => [one.digest, one]),
      ),
      bytes: [...blobSizes.values()].reduce((sum, size) => sum + size, await sizes.sum(layers)),
      freeBytes: bavail * bsize - Math.min(FREE_BYTES, blocks * bsize * FREE_SHARE),
    };
  }
}

/** Throws unless the stack may add an image of `added` bytes. */
function checkSpace(stack: string, { bytes, freeBytes, images }: Usage, added: number): void {
  checkLimit(UPLOAD_LIMITS.stackImages, `stack ${stack}`, images + 1);
  checkLimit(UPLOAD_LIMITS.stackBytes, `stack ${stack}`, bytes + added);
  if (added <= freeBytes) return;
  throw new SwarmError('SWM_FAILED_PRECONDITION', 'the manager lacks disk space for the image', {
    hint: 'Deploy through another manager, or ask an admin to free disk space.',
  });
}

/** A dead client must not hold its stack's lock. Leaves `body` open, so that an error can be sent. */
async function* withIdleTimeout(clock: Clock, body: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const seconds = UPLOAD_LIMITS.idleTimeout.max;
  const late = () => new SwarmError('SWM_TIMEOUT', `the upload sent no data for ${seconds} s`);
  const chunks = body[Symbol.asyncIterator]();
  for (;;) {
    const next = await within(clock, { ms: seconds * 1000, late }, () => chunks.next());
    if (next.done) return;
    yield next.value;
  }
}
