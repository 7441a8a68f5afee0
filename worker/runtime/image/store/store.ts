import { nextTurn } from '../../../../common/async/yield-turn.ts';
import { candidatesHint } from '../../../../common/base/candidates.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import { canonicalName } from '../../../../common/docker/images/reference.ts';
import {
  CreateImageRequest,
  type Image,
  UpdateImageRequest,
} from '../../../../proto/gen/containerd/images.ts';
import type { ContainerdClient } from '../../containerd/client.ts';
import { ignoreNotFound, isAlreadyExists, isNotFound } from '../../containerd/errors.ts';
import { labelFilter } from '../../containerd/filter.ts';
import type { ContentStore } from './content.ts';
import { parseImageConfig, parseManifest } from './documents.ts';
import { idIn, isDigest, parseReference } from './reference.ts';
import { type Descriptor, type ImageConfig, type Manifest, ownerOf } from './types.ts';

/** On a name that was pulled: the digest it had at the registry, of an index often. */
const PULLED_LABEL = 'swarm/repo-digest';
/** On a digest name that 0.4.0 or earlier pulled as `name:tag@digest`: that `name:tag`. */
const PINNED_TAG_LABEL = 'swarm/pinned-tag';
/** On the record of a committed image's ID: the ID of its container's image. */
const PARENT_LABEL = 'swarm/parent';
/** On the record of an ID: `name@digest`, if the image last arrived by a pull from that registry. */
const ORIGIN_LABEL = 'swarm/pulled-from';
/** On the record of an ID: the image came from an archive, so this may be its only copy. */
const LOADED_LABEL = 'swarm/loaded';
/** On a tag that a deploy set: the digest of its target then. */
const DEPLOY_TAG_LABEL = 'swarm/deploy-tag';

/** One image: everything that follows from its config's digest. */
export interface StoredImage {
  /** `sha256:…` of the config, as Docker identifies images. */
  readonly id: string;
  readonly manifestDescriptor: Descriptor;
  readonly manifest: Manifest;
  readonly config: ImageConfig;
}

/** A name, `domain/path:tag` or `domain/path@digest`, and what it stands for. */
export interface ImageName {
  readonly name: string;
  readonly target: Descriptor;
  /** At the registry it was pulled from; '' for images that came otherwise. */
  readonly repoDigest: string;
  /** Since when it stands for that, in ms since 1970. */
  readonly setAt: number;
  readonly isDeployTag?: true;
}

export interface NamedImage extends StoredImage {
  readonly names: readonly ImageName[];
  readonly isLoaded?: true;
  /** The ID of the image that it was committed from, if that is still stored. */
  readonly parent?: string;
  /** From which registry, as `name@digest`, and when; absent for every other origin. */
  readonly pulled?: { readonly from: string; readonly at: number };
}

export interface ImageStoreComponents {
  readonly client: ContainerdClient;
  readonly content: ContentStore;
}

/**
 * Docker's view of containerd's images, which knows names only. Each image has one record named by
 * its id, which keeps it when no tag is left, and one record for each tag or digest.
 */
export class ImageStore {
  readonly #client: ContainerdClient;
  readonly #content: ContentStore;
  /** Content never changes, so what was read once by digest stays true. */
  readonly #loaded = new Map<string, Promise<StoredImage>>();
  readonly #unsent = new Map<string, Promise<StoredImage>>();

  constructor(components: ImageStoreComponents) {
    this.#client = components.client;
    this.#content = components.content;
  }

  /** Every image with its names; those whose content is incomplete are left out. */
  async list(): Promise<NamedImage[]> {
    const { images } = this.#client;
    const { images: records } = await this.#client.call(images.list, { filters: [] });
    type Entry = { image: Omit<NamedImage, 'names'>; names: ImageName[] };
    const byId = new Map<string, Entry>();
    await Promise.all(
      records.map(async (record) => {
        const image = await this.load(descriptorOf(record)).catch(() => undefined);
        if (!image) return;
        const entry: Entry = byId.get(image.id) ?? { image, names: [] };
        byId.set(image.id, entry);
        if (!isDigest(record.name)) entry.names.push(nameOf(record));
        const from = record.labels[ORIGIN_LABEL];
        if (from) entry.image = { ...image, pulled: { from, at: nameOf(record).setAt } };
        if (record.labels[LOADED_LABEL]) entry.image = { ...entry.image, isLoaded: true };
      }),
    );
    const stored = new Set(records.map(({ target }) => target?.digest));
    for (const digest of this.#loaded.keys()) if (!stored.has(digest)) this.#loaded.delete(digest);
    const parents = new Map(records.map(({ name, labels }) => [name, labels[PARENT_LABEL] ?? '']));
    const parentOf = ({ id }: StoredImage) => {
      const parent = parents.get(id) ?? '';
      return byId.has(parent) ? { parent } : {};
    };
    return [...byId.values()].map(({ image, names }) => ({
      ...image,
      ...parentOf(image),
      names: names.sort((a, b) => (a.name < b.name ? -1 : 1)),
    }));
  }

  /** By reference, id or unique id prefix. Throws SWM_NOT_FOUND `No such image: …`. */
  resolve(text: string): Promise<StoredImage> {
    // The replicas of a service ask together. They share a lookup until it is sent, so none is stale.
    let lookup = this.#unsent.get(text);
    if (!lookup) {
      lookup = nextTurn().then(() => {
        this.#unsent.delete(text);
        return this.#resolve(text);
      });
      this.#unsent.set(text, lookup);
    }
    return lookup;
  }

  async #resolve(text: string): Promise<StoredImage> {
    const named = await this.#byName(text);
    if (named) return named;
    const prefix = text.startsWith('sha256:') ? text : `sha256:${text}`;
    if (/^sha256:[0-9a-f]{1,64}$/.test(prefix)) {
      const exact = isDigest(prefix) ? await this.get(prefix) : undefined;
      if (exact) return this.load(exact.target);
      // A deployer can choose the first digits of an ID, and must not capture a name such as `db`.
      const matches = (await this.list()).filter(
        ({ id, config }) => id.startsWith(prefix) && (idIn(text) || !ownerOf(config)),
      );
      if (matches.length === 1) return matches[0] as NamedImage;
      if (matches.length > 1) {
        throw new SwarmError('SWM_INVALID_ARGUMENT', `image ID prefix ${text} is ambiguous`, {
          hint: candidatesHint(matches.map(({ id }) => id.slice(7, 19))),
        });
      }
    }
    throw noSuchImage(text);
  }

  async get(name: string): Promise<ImageName | undefined> {
    try {
      const { images } = this.#client;
      const { image } = await this.#client.call(images.get, { name });
      return image && nameOf(image);
    } catch (error) {
      if (isNotFound(error)) return undefined;
      throw error;
    }
  }

  /**
   * Makes `name` stand for `target`, whatever it stood for before. Without `repoDigest` it keeps that
   * which it had for the same image.
   */
  async setName(
    name: string,
    target: Descriptor,
    repoDigest?: string,
    setBy?: 'deploy' | 'user',
  ): Promise<void> {
    const before = repoDigest === undefined ? await this.get(name) : undefined;
    const known = before?.target.digest === target.digest ? before.repoDigest : repoDigest;
    await this.#put(name, target, {
      [PULLED_LABEL]: known ?? '',
      ...(setBy && { [DEPLOY_TAG_LABEL]: setBy === 'deploy' ? target.digest : '' }),
    });
  }

  /** As `get`, but a digest also finds a tag that was pulled with it. */
  async find(name: string): Promise<ImageName | undefined> {
    return (await this.get(name)) ?? this.#byDigest(name);
  }

  /** The digest names that earlier releases pulled for a canonical `name:tag`, newest first. */
  async pinnedAs(tag: string): Promise<ImageName[]> {
    const request = { filters: [labelFilter({ [PINNED_TAG_LABEL]: tag })] };
    const { images } = await this.#client.call(this.#client.images.list, request);
    return images
      .map((record) => ({ ...nameOf(record), setAt: record.createdAt?.getTime() ?? 0 }))
      .sort((a, b) => b.setAt - a.setAt);
  }

  /** Changes only the given labels. An empty value removes one. */
  async #put(name: string, target: Descriptor, changes: Record<string, string>): Promise<void> {
    const labels = Object.fromEntries(Object.entries(changes).filter(([, value]) => value));
    const { images } = this.#client;
    const { mediaType, digest, size } = target;
    const image = { name, target: { mediaType, digest, size, annotations: {} }, labels };
    try {
      await this.#client.call(images.create, CreateImageRequest.fromPartial({ image }));
    } catch (error) {
      if (!isAlreadyExists(error)) throw error;
      const updateMask = ['target', ...Object.keys(changes).map((key) => `labels.${key}`)];
      const request = UpdateImageRequest.fromPartial({ image, updateMask });
      await this.#client.call(images.update, request);
    }
  }

  /** Keeps an image by its ID, as every stored image is. `pulledFrom` allows its garbage collection. */
  async setId(image: StoredImage, { isLoaded = false, pulledFrom = '' } = {}): Promise<void> {
    await this.#put(image.id, image.manifestDescriptor, {
      [ORIGIN_LABEL]: pulledFrom,
      [PARENT_LABEL]: '',
      ...(isLoaded && { [LOADED_LABEL]: 'yes' }),
    });
  }

  async setParent({ id, manifestDescriptor }: StoredImage, parentId: string): Promise<void> {
    const { images } = this.#client;
    // containerd 2.x crashes on an update without a target, even if the mask excludes it.
    const { mediaType, digest, size } = manifestDescriptor;
    const target = { mediaType, digest, size };
    const image = { name: id, target, labels: { [PARENT_LABEL]: parentId } };
    const request = UpdateImageRequest.fromPartial({
      image,
      updateMask: [`labels.${PARENT_LABEL}`],
    });
    await this.#client.call(images.update, request);
  }

  async removeName(name: string, init: { collect: boolean }): Promise<void> {
    const { images } = this.#client;
    await ignoreNotFound(this.#client.call(images.delete, { name, sync: init.collect }));
  }

  /** Reads what a manifest stands for. */
  load(target: Descriptor): Promise<StoredImage> {
    const known = this.#loaded.get(target.digest);
    if (known) return known;
    const loading = this.#read(target);
    this.#loaded.set(target.digest, loading);
    loading.catch(() => this.#loaded.delete(target.digest));
    return loading;
  }

  async #read(target: Descriptor): Promise<StoredImage> {
    const manifest = parseManifest(await this.#content.read(target.digest));
    const config = parseImageConfig(await this.#content.read(manifest.config.digest), manifest);
    const { mediaType, digest, size } = target;
    const manifestDescriptor = { mediaType, digest, size };
    return { id: manifest.config.digest, manifestDescriptor, manifest, config };
  }

  async #byName(text: string): Promise<StoredImage | undefined> {
    let name: string;
    try {
      name = canonicalName(parseReference(text));
    } catch (error) {
      // Ids of 64 digits are no valid names, but are tried as ids.
      if (/^(sha256:)?[0-9a-f]{64}$/.test(text)) return undefined;
      throw error;
    }
    const found = await this.find(name);
    return found ? this.load(found.target) : this.#byRepositoryAndId(name);
  }

  /** `NAME@ID`, if the image has a name in that repository. Clients take an ID for a digest. */
  async #byRepositoryAndId(name: string): Promise<StoredImage | undefined> {
    const [repository, id] = name.split('@');
    if (!id || !(await this.get(id))) return undefined;
    const image = (await this.list()).find((one) => one.id === id);
    return image?.names.some((one) => repositoryOf(one) === repository) ? image : undefined;
  }

  /** A tag that was pulled answers to its digest as well. */
  async #byDigest(name: string): Promise<ImageName | undefined> {
    const [repository, digest] = name.split('@');
    if (!digest) return undefined;
    const { images } = this.#client;
    const request = { filters: [labelFilter({ [PULLED_LABEL]: digest })] };
    const { images: records } = await this.#client.call(images.list, request);
    return records.map(nameOf).find((record) => record.name.startsWith(`${repository}:`));
  }
}

export const repositoryOf = ({ name }: Pick<ImageName, 'name'>): string =>
  name.replace(/[:@][^/]*$/, '');

/** The message that makes the Docker CLI pull the image and try again. */
function noSuchImage(text: string): SwarmError {
  const named = /[:@]/.test(text.slice(text.lastIndexOf('/') + 1)) ? text : `${text}:latest`;
  return new SwarmError('SWM_NOT_FOUND', `No such image: ${named}`);
}

function nameOf(record: Image): ImageName {
  const repoDigest = record.labels[PULLED_LABEL] ?? '';
  const setAt = record.updatedAt?.getTime() ?? 0;
  const target = descriptorOf(record);
  const isDeployTag = record.labels[DEPLOY_TAG_LABEL] === target.digest;
  return { name: record.name, target, repoDigest, setAt, ...(isDeployTag && { isDeployTag }) };
}

function descriptorOf(record: Image): Descriptor {
  const { mediaType, digest, size } = record.target ?? { mediaType: '', digest: '', size: 0 };
  return { mediaType, digest, size };
}
