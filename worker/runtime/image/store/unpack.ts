import { buffer } from 'node:stream/consumers';
import { KeyedLock } from '../../../../common/async/keyed-lock.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import { ApplyRequest } from '../../../../proto/gen/containerd/diff.ts';
import type { ContainerdClient } from '../../containerd/client.ts';
import { ignoreNotFound, isAlreadyExists, isNotFound } from '../../containerd/errors.ts';
import { decompressed, formatOf, HEAD_BYTES } from './compression.ts';
import type { ContentStore } from './content.ts';
import { sha256 } from './documents.ts';
import type { Descriptor } from './types.ts';

/** For this media type alone, containerd detects gzip and zstd from the content. */
const ANY_LAYER = 'application/vnd.docker.image.rootfs.diff.tar';

/** The snapshot name of each layer with all below it (OCI image spec, "Layer ChainID"). */
export function chainIds(diffIds: readonly string[]): string[] {
  const chain: string[] = [];
  for (const diffId of diffIds) {
    const parent = chain.at(-1);
    chain.push(parent === undefined ? diffId : sha256(`${parent} ${diffId}`));
  }
  return chain;
}

export interface UnpackerComponents {
  readonly client: ContainerdClient;
  readonly content: ContentStore;
  readonly snapshotter: string;
}

/** Turns layers in the content store into committed snapshots. */
export class Unpacker {
  readonly #client: ContainerdClient;
  readonly #content: ContentStore;
  readonly #snapshotter: string;
  /** By chain ID. Callers share no result, since each has its own blob and lease. */
  readonly #lock = new KeyedLock();

  constructor(components: UnpackerComponents) {
    this.#client = components.client;
    this.#content = components.content;
    this.#snapshotter = components.snapshotter;
  }

  async has(chainId: string): Promise<boolean> {
    try {
      const { snapshots } = this.#client;
      const request = { snapshotter: this.#snapshotter, key: chainId };
      await this.#client.call(snapshots.stat, request);
      return true;
    } catch (error) {
      if (isNotFound(error)) return false;
      throw error;
    }
  }

  /** Applies one layer on its parent (`''` for the lowest). Idempotent. */
  async apply(
    layer: Descriptor,
    ids: { chainId: string; parent: string; diffId: string },
    lease: string,
  ): Promise<void> {
    await this.#lock.run(ids.chainId, () => this.#applyOnce(layer, ids, lease));
  }

  /** Keeps a snapshot that exists already; false when there is none. */
  async #hold(chainId: string, lease: string): Promise<boolean> {
    const { leases } = this.#client;
    const resource = { id: chainId, type: `snapshots/${this.#snapshotter}` };
    try {
      await this.#client.call(leases.addResource, { id: lease, resource });
    } catch (error) {
      if (!isNotFound(error)) throw error;
    }
    return this.has(chainId);
  }

  /** The layer in a form that containerd reads. Its media type is ignored, because it is often wrong. */
  async #readable(layer: Descriptor, lease: string): Promise<{ digest: string; size: number }> {
    const content = this.#content;
    const format = formatOf(await buffer(content.stream(layer.digest, HEAD_BYTES)));
    if (format !== 'bzip2' && format !== 'xz') return layer;
    const tar = await decompressed(content.stream(layer.digest));
    return content.write(tar, { lease });
  }

  async #applyOnce(
    layer: Descriptor,
    { chainId, parent, diffId }: { chainId: string; parent: string; diffId: string },
    lease: string,
  ): Promise<void> {
    if (await this.#hold(chainId, lease)) return;
    const { diff, snapshots } = this.#client;
    const snapshotter = this.#snapshotter;
    const key = `extract-${chainId}`;
    const init = { lease };
    await ignoreNotFound(this.#client.call(snapshots.remove, { snapshotter, key }, init));
    const prepare = { snapshotter, key, parent, labels: {} };
    const { mounts } = await this.#client.call(snapshots.prepare, prepare, init);
    try {
      const { digest, size } = await this.#readable(layer, lease);
      const blob = { mediaType: ANY_LAYER, digest, size };
      const request = ApplyRequest.fromPartial({ diff: blob, mounts });
      const { applied } = await this.#client.call(diff.apply, request, init);
      if (applied?.digest !== diffId) {
        throw new SwarmError(
          'SWM_INTERNAL',
          `layer ${layer.digest} has diff ID ${applied?.digest}, but the image config declares ${diffId}`,
        );
      }
      const commit = { snapshotter, name: chainId, key, labels: {} };
      await this.#client.call(snapshots.commit, commit, init);
    } catch (error) {
      await this.#client.call(snapshots.remove, { snapshotter, key }).catch(() => {});
      if (!isAlreadyExists(error)) throw error;
    }
  }
}
