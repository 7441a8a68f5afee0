// What a name resolves to on this node, without its registry.

import type { TagSource } from '../../../../common/api/docker/distribution.ts';
import { canonicalName } from '../../../../common/docker/images/reference.ts';
import { IMAGE_LIMITS } from '../../../../common/limits/image.ts';
import type { ContentStore } from '../store/content.ts';
import { type FetchedManifest, manifestOf, parseIndex, parseManifest } from '../store/documents.ts';
import { idIn, parseReference } from '../store/reference.ts';
import type { ImageName, ImageStore } from '../store/store.ts';
import type { TagHistory } from '../store/tag-history.ts';
import { type ImageConfig, isIndexType, type Platform } from '../store/types.ts';
import { isAttachment } from './select-manifest.ts';

export interface Distribution {
  readonly mediaType: string;
  readonly digest: string;
  readonly size: number;
  readonly platforms: Platform[];
  /** Of a local image: how it got the name. A `pinned` image is stored under another one. */
  readonly origin?: 'local' | 'pulled' | 'pinned';
}

/** A digest that a tag has had. */
export interface LocalVersion {
  readonly digest: string;
  readonly source: TagSource;
  readonly seenAt: number;
  /** Undefined if this node lacks it. */
  readonly image: Distribution | undefined;
}

interface Stores {
  readonly content: ContentStore;
  readonly images: ImageStore;
  readonly tags: TagHistory;
}

/** The image that this node has under a name or an ID. */
export async function localDistribution(
  stores: Stores,
  text: string,
): Promise<Distribution | undefined> {
  const { images } = stores;
  const name = canonicalName(parseReference(text));
  const named = await images.get(name);
  if (named) return { ...(await describeStored(stores, named)), origin: originOf(named) };
  const pinned = name.includes('@')
    ? await byDigest(stores, name)
    : (await localVersions(stores, text)).find(({ image }) => image)?.image;
  if (pinned) return { ...pinned, origin: 'pinned' };
  const id = idIn(text);
  const image = id ? await images.resolve(id).catch(() => undefined) : undefined;
  if (!image) return undefined;
  const found = await describeStored(stores, { target: image.manifestDescriptor, repoDigest: '' });
  return { ...found, origin: 'local' };
}

/** The registry's answers for a tag, newest first, and then the images that have or had the tag. */
export async function localVersions(stores: Stores, text: string): Promise<LocalVersion[]> {
  const { images, tags } = stores;
  const reference = parseReference(text);
  const name = canonicalName(reference);
  const resolved = (await tags.of(name)).map(async ({ digest, at }): Promise<LocalVersion> => {
    const image = await byDigest(stores, canonicalName({ ...reference, digest }));
    return { digest, source: 'registry', seenAt: at, image };
  });
  const versions = await Promise.all(resolved);
  const add = async (record: ImageName, source: TagSource) => {
    const image = await describeStored(stores, record);
    versions.push({ digest: image.digest, source, seenAt: record.setAt, image });
  };
  const named = await images.get(name);
  if (named) await add(named, originOf(named));
  for (const record of (await images.pinnedAs(name)).slice(0, IMAGE_LIMITS.tagVersions.max))
    await add(record, 'pinned');
  return versions;
}

const originOf = ({ repoDigest }: ImageName): 'pulled' | 'local' =>
  repoDigest ? 'pulled' : 'local';

async function byDigest(stores: Stores, name: string): Promise<Distribution | undefined> {
  const record = await stores.images.find(name);
  return record && describeStored(stores, record);
}

async function describeStored(
  { content }: Stores,
  { repoDigest, target }: Pick<ImageName, 'repoDigest' | 'target'>,
): Promise<Distribution> {
  const digest = repoDigest && (await content.has(repoDigest)) ? repoDigest : target.digest;
  return describe(manifestOf(await content.read(digest)), (config) => content.readJson(config));
}

export async function describe(
  { data, descriptor }: FetchedManifest,
  readConfig: (digest: string) => Promise<ImageConfig>,
): Promise<Distribution> {
  const { mediaType, digest, size } = descriptor;
  if (isIndexType(mediaType)) {
    const { manifests } = parseIndex(data);
    // An entry without a platform may hold any, so the list must not restrict where tasks run.
    const isComplete = manifests.every(
      (entry) => entry.platform?.architecture || isAttachment(entry),
    );
    const platforms = isComplete ? manifests.flatMap(({ platform }) => platform ?? []) : [];
    return { mediaType, digest, size, platforms };
  }
  const { architecture, os, variant } = await readConfig(parseManifest(data).config.digest);
  const platforms = [{ architecture, os, ...(variant ? { variant } : {}) }];
  return { mediaType, digest, size, platforms };
}
