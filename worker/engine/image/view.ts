import { familiarName, familiarReference } from '../../../common/docker/images/reference.ts';
import { parseReference } from '../../runtime/image/store/reference.ts';
import type { ImageName, NamedImage, StoredImage } from '../../runtime/image/store/store.ts';
import { ownerOf } from '../../runtime/image/store/types.ts';
import type { ImageDetail, ImageSummary } from '../types.ts';

/** An image as `docker images` lists it. `size` is the unpacked size of its layers. */
export function imageSummary(image: NamedImage, size: number): ImageSummary {
  const { config, manifest, manifestDescriptor } = image;
  return {
    id: image.id,
    ...(image.parent ? { parent: image.parent } : {}),
    ...(image.pulled ? { isPulled: true } : {}),
    repoTags: image.names.flatMap(tagOf),
    repoDigests: [...new Set(image.names.flatMap(digestOf))],
    taggedAt: Object.fromEntries(
      image.names.flatMap((name) => tagOf(name).map((tag) => [tag, name.setAt])),
    ),
    manifest: platformManifest(image),
    createdAt: config.created ? Date.parse(config.created) : 0,
    size,
    contentSize: [manifestDescriptor, manifest.config, ...manifest.layers].reduce(
      (total, part) => total + part.size,
      0,
    ),
    labels: config.config?.Labels ?? {},
  };
}

/** The descriptor of the image's manifest, with the platform from its config. */
export function platformManifest(image: StoredImage): ImageSummary['manifest'] {
  const { architecture, os, variant } = image.config;
  const platform = { architecture, os, ...(variant ? { variant } : {}) };
  return { ...image.manifestDescriptor, platform };
}

/** `sizes` are the layer sizes, lowest layer first. */
export function imageDetail(image: NamedImage, sizes: readonly number[]): ImageDetail {
  const { architecture, author, config, history, os, rootfs } = image.config;
  const layers = sizes.values();
  return {
    ...imageSummary(
      image,
      sizes.reduce((total, size) => total + size, 0),
    ),
    architecture,
    os,
    owner: ownerOf(image.config),
    author: author ?? '',
    config: config ?? {},
    layers: rootfs.diff_ids,
    history: (history ?? []).map((entry) => ({
      created: entry.created ? Date.parse(entry.created) : 0,
      createdBy: entry.created_by ?? '',
      comment: entry.comment ?? '',
      size: entry.empty_layer ? 0 : (layers.next().value ?? 0),
    })),
  };
}

function tagOf({ name }: ImageName): string[] {
  return name.includes('@') ? [] : [familiarReference(parseReference(name))];
}

/** The familiar digest reference that the image was pulled from or pushed to. */
export function digestOf({ name, repoDigest }: ImageName): string[] {
  return repoDigest ? [`${familiarName(parseReference(name))}@${repoDigest}`] : [];
}
