import { notTar } from '../../../../common/formats/tar/format.ts';
import { IMAGE_LIMITS } from '../../../../common/limits/image.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import type { ContainerdClient } from '../../containerd/client.ts';
import { callMessage, isCallFailure } from '../../containerd/errors.ts';
import { withLease } from '../../containerd/lease.ts';
import type { Assembler } from '../store/assemble.ts';
import { decompressed } from '../store/compression.ts';
import type { ContentStore } from '../store/content.ts';
import type { StoredImage } from '../store/store.ts';
import { type ImageConfig, MediaType, type Platform } from '../store/types.ts';
import { applyChanges } from './changes.ts';

export interface ImportComponents {
  readonly client: ContainerdClient;
  readonly content: ContentStore;
  readonly assembler: Assembler;
  readonly platform: Platform;
  readonly now: () => number;
}

/** Makes an image of one layer from the tar (plain or gzip) of a root file system. */
export async function importRootfs(
  components: ImportComponents,
  tar: AsyncIterable<Buffer>,
  init: { leaseId: string; message?: string; changes?: readonly string[] },
): Promise<StoredImage> {
  const { client, content, assembler, platform, now } = components;
  checkLimit(IMAGE_LIMITS.change, 'message', init.message?.length ?? 0);
  const config = applyChanges(init.changes ?? []);
  return withLease(client, init.leaseId, now(), async (lease) => {
    const source = await decompressed(tar);
    const blob = await content.write(source, { lease });
    const created = new Date(now()).toISOString();
    const comment = init.message || 'Imported from -';
    const imageConfig: ImageConfig = {
      ...platform,
      created,
      config,
      rootfs: { type: 'layers', diff_ids: [blob.digest] },
      history: [{ created, comment }],
    };
    const layer = { mediaType: MediaType.ociLayer, ...blob };
    try {
      return await assembler.build(Buffer.from(JSON.stringify(imageConfig)), [layer], lease);
    } catch (error) {
      // containerd unpacks it, and is the first to look inside.
      const text = isCallFailure(error) ? callMessage(error) : '';
      const [why] = /archive\/tar: .*|unexpected EOF/.exec(text) ?? [];
      throw why ? notTar(why, error) : error;
    }
  });
}
