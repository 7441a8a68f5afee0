import type { StatsFs } from 'node:fs';
import { statfs } from 'node:fs/promises';
import type { Clock } from '../../../common/async/clock.ts';
import { within } from '../../../common/async/deadline.ts';
import { KeyedLock } from '../../../common/async/keyed-lock.ts';
import { errorMessage, SwarmError } from '../../../common/base/errors.ts';
import type { UploadUsage } from '../../../common/docker/images/uploaded-images.ts';
import { UPLOAD_LIMITS } from '../../../common/limits/image.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { storeUpload } from '../../runtime/image/archive/upload.ts';
import type { StoredImage } from '../../runtime/image/store/store.ts';
import { type Descriptor, ownerOf } from '../../runtime/image/store/types.ts';
import { chainIds } from '../../runtime/image/store/unpack.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import type { Reclaimer } from '../disk/reclaimer.ts';
import type { LayerSizes } from './layer-sizes.ts';
import type { ImageUsage } from './usage.ts';

/** Uploads leave the smaller of these free, for Raft and for other stacks. */
const FREE_SHARE = 1 / 10;
const FREE_BYTES = 2 * 2 ** 30;
/** Other writers take space during an eviction. */
const EVICTION_SLACK_BYTES = 4 * 2 ** 20;

export interface UploadsComponents {
  readonly clock: Clock;
  readonly runtime: Runtime;
  readonly imageUsage: ImageUsage;
  readonly sizes: LayerSizes;
  readonly reclaimer: Reclaimer;
}

interface Usage {
  readonly images: number;
  readonly layers: ReadonlyMap<string, Descriptor>;
  readonly bytes: number;
  /** The disk space that an upload may take. */
  readonly freeBytes: number;
}

/** The limits of the images that were uploaded for stacks. */
export class Uploads {
  readonly #parts: UploadsComponents;
  readonly #dir: string;
  /** Concurrent uploads of a stack would each count on the same free space. */
  readonly #stacks = new KeyedLock();

  /** `dir` is on the file system of the images. */
  constructor(components: UploadsComponents, init: { dir: string }) {
    this.#parts = components;
    this.#dir = init.dir;
  }

  store(stack: string, body: AsyncIterable<Buffer>): Promise<StoredImage> {
    const { clock, imageUsage, runtime } = this.#parts;
    const { assembler, client, content, images } = runtime;
    return this.#stacks.run(stack, async () => {
      let usage = await this.#usage(stack);
      let added = 0;
      const reserve = async (bytes: number) => {
        added += bytes;
        // The quota comes first, so that a refused upload evicts nothing.
        checkQuota(stack, usage, added);
        usage = await this.#withSpaceFor(added, usage);
        checkSpace(stack, usage, added);
      };
      const onId = (id: string) => imageUsage.leases.addArrival(stack, id);
      return storeUpload(
        { assembler, client, content, images, now: () => clock.now() },
        withIdleTimeout(clock, body),
        { stack, onId, reserve, ownLayers: usage.layers, leaseId: runtime.newLeaseId() },
      );
    });
  }

  async usage(stack: string, layers: readonly string[] = []): Promise<UploadUsage> {
    await this.#parts.reclaimer.reclaim((disk) => freeBytesOf(disk) > EVICTION_SLACK_BYTES);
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

  /** Resolves with the usage after an eviction, if `added` bytes did not fit. */
  async #withSpaceFor(added: number, usage: Usage): Promise<Usage> {
    if (added <= usage.freeBytes) return usage;
    const before = freeBytesOf(await statfs(this.#dir));
    const freeBytes = (disk: StatsFs) => usage.freeBytes + freeBytesOf(disk) - before;
    await this.#parts.reclaimer.reclaim((disk) => freeBytes(disk) >= added + EVICTION_SLACK_BYTES);
    return { ...usage, freeBytes: freeBytes(await statfs(this.#dir)) };
  }

  /** Counts each blob and each unpacked layer once. */
  async #usage(stack: string): Promise<Usage> {
    const { runtime, sizes } = this.#parts;
    const own = (await runtime.images.list()).filter(({ config }) => ownerOf(config) === stack);
    const blobs = own.flatMap(({ manifest }) => [manifest.config, ...manifest.layers]);
    const blobSizes = new Map(blobs.map(({ digest, size }) => [digest, size]));
    const layers = new Set(own.flatMap(({ config }) => chainIds(config.rootfs.diff_ids)));
    return {
      images: own.length,
      layers: new Map(
        own.flatMap(({ manifest }) => manifest.layers).map((one) => [one.digest, one]),
      ),
      bytes: [...blobSizes.values()].reduce((sum, size) => sum + size, await sizes.sum(layers)),
      freeBytes: freeBytesOf(await statfs(this.#dir)),
    };
  }
}

function freeBytesOf({ bavail, blocks, bsize }: StatsFs): number {
  return bavail * bsize - Math.min(FREE_BYTES, blocks * bsize * FREE_SHARE);
}

function checkQuota(stack: string, { bytes, images }: Usage, added: number): void {
  checkLimit(UPLOAD_LIMITS.stackImages, `stack ${stack}`, images + 1);
  checkLimit(UPLOAD_LIMITS.stackBytes, `stack ${stack}`, bytes + added);
}

/** Throws unless the stack may add an image of `added` bytes. */
function checkSpace(stack: string, usage: Usage, added: number): void {
  checkQuota(stack, usage, added);
  if (added <= usage.freeBytes) return;
  throw new SwarmError('SWM_FAILED_PRECONDITION', 'the manager lacks disk space for the image', {
    hint: 'Deploy through another manager, or ask an admin to run "swarmctl --cluster system prune".',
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
