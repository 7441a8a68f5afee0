import { invalid, SwarmError } from '../../../common/base/errors.ts';
import { BUILD_LIMITS } from '../../../common/limits/image.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { withLease } from '../../runtime/containerd/lease.ts';
import { isIndexType } from '../../runtime/image/store/types.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import { nameOf } from '../build/tags.ts';
import type { ImagesApi } from '../types.ts';
import type { Interceptor } from './grpc-proxy.ts';
import { type Exporter, mapExporterResponse, mapExporters } from './messages.ts';

export interface MobyExporterComponents {
  readonly runtime: Pick<Runtime, 'assembler' | 'client' | 'images' | 'newLeaseId'>;
  readonly images: Pick<ImagesApi, 'tag'>;
  readonly now: () => number;
}

/** Holds a result until it is checked and unpacked, so that no tag ever names an unusable image. */
const STAGING_REPOSITORY = 'localhost/buildkit-result';

/**
 * Docker's `moby` exporter, which buildx asks for and buildkitd lacks, for one Solve call: the `image`
 * exporter writes to containerd's content store, and the engine then registers and tags the result.
 */
export class MobyExporter implements Interceptor {
  readonly #components: MobyExporterComponents;
  /** The requested tags by staging name. */
  readonly #staged = new Map<string, readonly string[]>();

  constructor(components: MobyExporterComponents) {
    this.#components = components;
  }

  request(message: Buffer): Buffer {
    return mapExporters(message, (exporter) =>
      ['moby', 'image'].includes(exporter.type) ? this.#stage(exporter) : exporter,
    );
  }

  async response(message: Buffer): Promise<Buffer> {
    if (this.#staged.size === 0) return message;
    return mapExporterResponse(message, async (reported) => {
      for (const [staging, tags] of this.#staged) await this.#register(staging, tags);
      const tags = [...this.#staged.values()].flat();
      return { ...reported, 'image.name': tags.join() };
    });
  }

  async cleanUp(): Promise<void> {
    const { images } = this.#components.runtime;
    // One that stays is listed as an image, and can be removed like any other.
    for (const name of this.#staged.keys()) {
      await images.removeName(name, { collect: false }).catch(() => {});
    }
  }

  /** With `--push`, buildx pushes through the Engine API afterwards. */
  #stage({ type, attributes: { name = '', push, ...attributes } }: Exporter): Exporter {
    if (type === 'image' && push) {
      const message = 'the image exporter cannot push from this node';
      throw invalid(message, 'Build, then push the image.');
    }
    const tags = name.split(',').filter(Boolean);
    checkLimit(BUILD_LIMITS.entries, 'tags', tags.length);
    const staging = `${STAGING_REPOSITORY}:${this.#components.runtime.newLeaseId().slice(0, 12)}`;
    this.#staged.set(staging, tags.map(nameOf));
    // Unpacking also fetches the layers of base images that no step needed.
    const stored = { name: staging, store: 'true', unpack: 'true', 'name-canonical': 'false' };
    return { type: 'image', attributes: { ...attributes, ...stored } };
  }

  async #register(staging: string, tags: readonly string[]): Promise<void> {
    const { images, now, runtime } = this.#components;
    const { target } = (await runtime.images.get(staging)) ?? {};
    if (!target) throw new SwarmError('SWM_INTERNAL', 'BuildKit did not store the image');
    if (isIndexType(target.mediaType)) {
      throw invalid(
        'this node cannot store an image index',
        'Build for one platform, without attestations.',
      );
    }
    const { id } = await withLease(runtime.client, runtime.newLeaseId(), now(), (lease) =>
      runtime.assembler.finish(target, lease),
    );
    for (const tag of tags) await images.tag(id, tag, '');
  }
}
