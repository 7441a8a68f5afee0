import { DiffRequest } from '../../../../proto/gen/containerd/diff.ts';
import type { Mount } from '../../../../proto/gen/containerd/types.ts';
import type { ContainerConfig } from '../../config-types.ts';
import { withLease } from '../../containerd/lease.ts';
import { parentMounts, readOnlyMounts } from '../../rootfs.ts';
import type { StoredImage } from '../store/store.ts';
import {
  BUILT_FOR_FIELD,
  type Descriptor,
  type ImageConfig,
  MediaType,
  OWNER_FIELD,
} from '../store/types.ts';
import type { ImportComponents } from './import.ts';

export interface CommitInit {
  readonly leaseId: string;
  readonly parent: StoredImage;
  /** The container's file system, on top of its image's. */
  readonly mounts: readonly Mount[];
  readonly config: Partial<ContainerConfig>;
  /** What the container ran. */
  readonly createdBy: string;
  readonly comment: string;
  readonly author: string;
  /** Keeps the container from writing while `read` runs. */
  readonly still: (read: () => Promise<Descriptor>) => Promise<Descriptor>;
}

/** Makes an image of `parent` and one layer more, with what a container changed. */
export async function commitImage(
  components: Pick<ImportComponents, 'assembler' | 'client' | 'now'>,
  init: CommitInit,
): Promise<StoredImage> {
  const { assembler, client, now } = components;
  const { author, comment, config, createdBy, leaseId, mounts, parent } = init;
  return withLease(client, leaseId, now(), async (lease) => {
    const request = DiffRequest.fromPartial({
      left: parentMounts(mounts) ?? [],
      right: readOnlyMounts(mounts),
      mediaType: MediaType.ociLayer,
      ref: `commit-${leaseId}`,
    });
    const layer = await init.still(async () => {
      const { diff } = await client.call(client.diff.diff, request, { lease });
      if (!diff) throw new Error('containerd did not create a layer');
      return { mediaType: MediaType.ociLayer, digest: diff.digest, size: diff.size };
    });
    const {
      history = [],
      rootfs,
      [OWNER_FIELD]: _owner,
      [BUILT_FOR_FIELD]: _stack,
      ...inherited
    } = parent.config;
    const created = new Date(now()).toISOString();
    const by = author ? { author } : {};
    const imageConfig: ImageConfig = {
      ...inherited,
      ...by,
      created,
      config,
      rootfs: { type: 'layers', diff_ids: [...rootfs.diff_ids, layer.digest] },
      history: [...history, { created, created_by: createdBy, ...by, comment }],
    };
    const layers = [...parent.manifest.layers, layer];
    return assembler.build(Buffer.from(JSON.stringify(imageConfig)), layers, lease);
  });
}
