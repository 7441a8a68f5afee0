import { conflict } from '../../../common/base/errors.ts';
import { familiarName, familiarReference } from '../../../common/docker/images/reference.ts';
import {
  type UploadUsage,
  uploadRepository,
} from '../../../common/docker/images/uploaded-images.ts';
import { withLease } from '../../runtime/containerd/lease.ts';
import { importRootfs } from '../../runtime/image/archive/import.ts';
import { loadArchive } from '../../runtime/image/archive/load.ts';
import { saveArchive } from '../../runtime/image/archive/save.ts';
import { LOCAL_ONLY_LABEL } from '../../runtime/image/exchange/blob-source.ts';
import { registryLogin } from '../../runtime/image/registry/login.ts';
import { layerMediaType } from '../../runtime/image/store/compression.ts';
import { explainDiskFull } from '../../runtime/image/store/disk-full.ts';
import { sha256 } from '../../runtime/image/store/documents.ts';
import { parsePlatform } from '../../runtime/image/store/platform.ts';
import { isIdAsName, parseReference } from '../../runtime/image/store/reference.ts';
import type { ImageName, NamedImage, StoredImage } from '../../runtime/image/store/store.ts';
import { stackOf } from '../../runtime/image/store/types.ts';
import { chainIds } from '../../runtime/image/store/unpack.ts';
import { localVersions } from '../../runtime/image/transfer/distribution.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import { withHeadroom } from '../disk/headroom.ts';
import { type ContainerRecord, imagesOf } from '../record/record.ts';
import type {
  CommitOptions,
  ImageDetail,
  ImageSummary,
  ImagesApi,
  RegistryAuth,
} from '../types.ts';
import { type CommitComponents, commitContainer } from './commit.ts';
import { ImageCollector, type ImageCollectorComponents } from './gc/collector.ts';
import { LayerSizes } from './layer-sizes.ts';
import { isAmbiguous, isTag, nameFor, namesToRemove, namesToSave, spareTags } from './names.ts';
import { Uploads } from './uploads.ts';
import { digestOf, imageDetail, imageSummary } from './view.ts';

export type ImagesComponents = CommitComponents & Omit<ImageCollectorComponents, 'prune'>;

type Removed = { Untagged?: string; Deleted?: string };
type PruneOptions = Parameters<ImagesApi['prune']>[0];

/** Docker's image operations. */
export class Images implements ImagesApi {
  readonly #parts: ImagesComponents;
  readonly sizes: LayerSizes;
  readonly collector: ImageCollector;
  readonly uploads: Uploads;

  constructor(components: ImagesComponents, init: { dir: string }) {
    this.#parts = components;
    this.sizes = new LayerSizes(components.runtime);
    const prune = (selects: (image: NamedImage) => boolean) => this.#prune(selects);
    this.uploads = new Uploads({ ...components, sizes: this.sizes }, init);
    this.collector = new ImageCollector({ ...components, prune }, init);
  }

  async pull(reference: string, options: Parameters<ImagesApi['pull']>[1]): Promise<ImageDetail> {
    const { runtime } = this.#parts;
    const parsed = parseReference(reference);
    const platform = options.platform
      ? parsePlatform(options.platform, runtime.platform)
      : runtime.cpuPlatform;
    const work = { ...options, platform, isPlatformRequired: Boolean(options.platform) };
    const image = await this.#parts.reclaimer.retrying(() => runtime.puller.pull(parsed, work));
    this.#onArrival(image);
    if (options.auth)
      this.#parts.imageUsage.pulledWith(image.id, familiarName(parsed), options.auth);
    this.#event('pull', familiarReference(parsed), familiarName(parsed));
    return this.inspect(image.id);
  }

  async push(reference: string, options: Parameters<ImagesApi['push']>[1]): Promise<void> {
    const parsed = parseReference(reference);
    await this.#parts.runtime.pusher.push(parsed, options);
    const name = familiarName(parsed);
    this.#event('push', parsed.tag ? familiarReference(parsed) : name, name);
  }

  async load(
    tar: AsyncIterable<Buffer>,
    options?: Parameters<ImagesApi['load']>[1],
  ): Promise<string[]> {
    const { clock, runtime } = this.#parts;
    const components = { ...parts(runtime), platform: runtime.cpuPlatform, now: () => clock.now() };
    const init = { ...options, leaseId: runtime.newLeaseId() };
    const loaded = await loadArchive(components, withHeadroom(this.#parts.reclaimer, tar), init);
    for (const name of loaded) {
      const { id } = await runtime.images.resolve(name);
      this.#event('load', id, name);
    }
    return loaded;
  }

  async assemble(make: Parameters<ImagesApi['assemble']>[0]): Promise<string> {
    const { clock, runtime } = this.#parts;
    const { assembler, client, content } = runtime;
    const mediaType = layerMediaType('tar');
    const image = await withLease(client, runtime.newLeaseId(), clock.now(), async (lease) => {
      const { config, layers } = await make({
        hold: async (digest) => {
          const size = await content.hold(digest, lease);
          return size === undefined ? undefined : { mediaType, digest, size };
        },
        write: async (tar) => ({
          mediaType,
          ...(await content.write(tar, { lease })),
        }),
      });
      const stack = stackOf(JSON.parse(config.toString()));
      if (stack) this.#parts.imageUsage.leases.addArrival(stack, sha256(config));
      return assembler.build(config, layers, lease);
    }).catch((error: unknown) => Promise.reject(explainDiskFull('the image', error)));
    this.#onArrival(image);
    this.#event('load', image.id);
    return image.id;
  }

  async upload(stack: string, tar: AsyncIterable<Buffer>): Promise<ImageDetail> {
    const image = await this.uploads.store(stack, tar);
    this.#onArrival(image);
    this.#event('load', image.id, uploadRepository(stack));
    return this.inspect(image.id);
  }

  uploadUsage(stack: string, layers?: readonly string[]): Promise<UploadUsage> {
    return this.uploads.usage(stack, layers);
  }

  lease(stack: string, id: string, references: readonly string[]): void {
    this.#parts.imageUsage.leases.set(stack, id, references);
  }

  #onArrival({ config, id }: StoredImage): void {
    if (!stackOf(config)) return;
    this.#parts.imageUsage.touch(id);
    this.collector.trigger();
  }

  async save(references: readonly string[]): Promise<AsyncIterable<Buffer>> {
    const { runtime } = this.#parts;
    const known = await runtime.images.list();
    const saved = new Map<string, { image: StoredImage; names: Set<string> }>();
    const add = (image: StoredImage, names: readonly string[], reference: string) => {
      const entry = saved.get(image.id) ?? { image, names: new Set() };
      saved.set(image.id, entry);
      for (const name of names) entry.names.add(name);
      this.#parts.imageUsage.touch(image.id);
      this.#event('save', image.id, reference);
    };
    for (const reference of references) {
      const named = known.flatMap((image) => {
        const names = namesToSave(image.names, reference);
        return names.length > 0 ? [{ image, names }] : [];
      });
      for (const { image, names } of named) add(image, names, reference);
      if (named.length === 0) add(await runtime.images.resolve(reference), [], reference);
    }
    const images = [...saved.values()].map(({ image, names }) => ({ image, names: [...names] }));
    return saveArchive(runtime.content, images);
  }

  async distribution(
    reference: string,
    auth?: RegistryAuth,
    onOverdue?: (error: Error) => void,
  ): ReturnType<ImagesApi['distribution']> {
    const { puller } = this.#parts.runtime;
    const parsed = parseReference(reference);
    return (
      (isIdAsName(parsed) && (await puller.held(reference))) ||
      puller.distribution(parsed, auth, onOverdue)
    );
  }

  localDistribution(reference: string): ReturnType<ImagesApi['localDistribution']> {
    return this.#parts.runtime.puller.held(reference);
  }

  localVersions(reference: string): ReturnType<ImagesApi['localVersions']> {
    return localVersions(this.#parts.runtime, reference);
  }

  login(auth: RegistryAuth): Promise<void> {
    return registryLogin(this.#parts, auth, this.#parts.runtime.registries);
  }

  async import(
    tar: AsyncIterable<Buffer>,
    options: Parameters<ImagesApi['import']>[1],
  ): Promise<string> {
    const { clock, runtime } = this.#parts;
    const name = options.repo ? nameFor(options.repo, options.tag) : undefined;
    const platform = parsePlatform(options.platform || 'linux', runtime.platform);
    const components = { ...parts(runtime), platform, now: () => clock.now() };
    const image = await importRootfs(components, withHeadroom(this.#parts.reclaimer, tar), {
      leaseId: runtime.newLeaseId(),
      ...(options.message ? { message: options.message } : {}),
      ...(options.changes ? { changes: options.changes } : {}),
    });
    if (name) await runtime.images.setName(name, image.manifestDescriptor);
    this.#event('import', image.id);
    return image.id;
  }

  async commit(container: string, options: CommitOptions): Promise<string> {
    const { events, runtime, table } = this.#parts;
    const entry = table.get(container);
    const name = options.repo ? nameFor(options.repo, options.tag) : undefined;
    const image = await this.#parts.reclaimer.retrying(() =>
      commitContainer(this.#parts, entry, options),
    );
    await runtime.images.setParent(image, entry.record.imageId);
    this.#event('create', image.id);
    const imageRef = name ? familiarReference(parseReference(name)) : '';
    const attributes = { comment: options.comment ?? '', imageID: image.id, imageRef };
    events.container('commit', entry.record, attributes);
    if (name) {
      await runtime.images.setName(name, image.manifestDescriptor);
      this.#event('tag', image.id, imageRef);
    }
    return image.id;
  }

  async list(): Promise<readonly ImageSummary[]> {
    const images = await this.#parts.runtime.images.list();
    return Promise.all(images.map(async (image) => imageSummary(image, await this.#size(image))));
  }

  async inspect(reference: string): Promise<ImageDetail> {
    const image = await this.#named(await this.#parts.runtime.images.resolve(reference));
    const sizes = layersOf(image).map((chainId) => this.sizes.of(chainId));
    return imageDetail(image, await Promise.all(sizes));
  }

  async tag(
    reference: string,
    repo: string,
    tag: string,
    setBy: 'deploy' | 'user' = 'user',
  ): Promise<void> {
    const { images } = this.#parts.runtime;
    const name = nameFor(repo, tag);
    const image = await images.resolve(reference);
    await this.#parts.imageUsage.holding(image.id, () =>
      images.setName(name, image.manifestDescriptor, undefined, setBy),
    );
    this.#event('tag', image.id, familiarReference(parseReference(name)));
  }

  async remove(
    reference: string,
    options: { force: boolean; noprune: boolean },
  ): Promise<Removed[]> {
    const { images } = this.#parts.runtime;
    const image = await this.#named(await images.resolve(reference));
    const names = namesToRemove(image.names, reference, image.id);
    if (names.length === 0 && reference.includes('@')) return this.#forgetDigest(image, reference);
    if (names.length === 0) return this.#removeWhole(image, reference, options);
    const last = names.length === image.names.length;
    if (last && !options.force) this.#checkUnused(image, reference, 'untag');
    const removed = await this.#untag(image, names);
    // With force, the tag is removed but the image is kept for the containers that use it.
    if (!last || this.#users(image).length > 0) return removed;
    return [...removed, await this.#delete(image)];
  }

  async diskUsage(): ReturnType<ImagesApi['diskUsage']> {
    const images = await this.#parts.runtime.images.list();
    const users = new Map<string, number>();
    for (const chainId of images.flatMap(layersOf)) {
      users.set(chainId, (users.get(chainId) ?? 0) + 1);
    }
    const shared = new Map<string, number>();
    for (const image of images) {
      const common = layersOf(image).filter((chainId) => (users.get(chainId) ?? 0) > 1);
      shared.set(image.id, await this.sizes.sum(common));
    }
    return { layers: await this.sizes.sum(users.keys()), shared };
  }

  async localOnlyBytes(reference: string): Promise<number> {
    const image = await this.#parts.runtime.images.resolve(reference);
    if (!(await this.#isLocalOnly(image))) return 0;
    const packed = image.manifest.layers.reduce((sum, { size }) => sum + size, 0);
    return packed + (await this.#size(image));
  }

  async holders(reference: string, nodeIds: readonly string[]): Promise<readonly string[]> {
    const { digest } = parseReference(reference);
    const { exchange } = this.#parts.runtime;
    return digest && exchange ? exchange.holders(digest, nodeIds) : [];
  }

  async prune(options: PruneOptions): ReturnType<ImagesApi['prune']> {
    await this.#parts.runtime.puller.dropUnfinished();
    const untagged = options.dangling ? [] : await this.#pruneSpareTags(options);
    const { deleted, reclaimed } = await this.#prune(
      async (image) =>
        !(options.dangling && image.names.some(isTag)) &&
        options.selects(imageSummary(image, await this.#size(image))),
    );
    return { deleted: [...untagged, ...deleted], reclaimed };
  }

  /** Of the images that containers use. A tag that a service names stays. */
  async #pruneSpareTags({ selects }: PruneOptions): Promise<Removed[]> {
    const { imageUsage, runtime } = this.#parts;
    const removed: Removed[] = [];
    for (const image of await runtime.images.list()) {
      const references = this.#users(image).map(({ config }) => config.Image);
      const spare = references.length > 0 ? spareTags(image.names, references) : [];
      if (spare.length === 0 || !selects(imageSummary(image, await this.#size(image)))) continue;
      const keys = spare.map(({ name }) => name);
      const needed = await imageUsage.needed(keys, true).catch(() => keys);
      const unneeded = spare.filter(
        ({ name }) => !needed.includes(name) && !imageUsage.leases.covers([name]),
      );
      removed.push(...(await this.#untag(image, unneeded)));
    }
    return removed;
  }

  async #prune(
    selects: (image: NamedImage) => boolean | Promise<boolean>,
  ): ReturnType<ImagesApi['prune']> {
    const { imageUsage } = this.#parts;
    const { images } = this.#parts.runtime;
    const deleted: Removed[] = [];
    const gone = new Set<string>();
    const isUnused = (image: NamedImage) =>
      !imageUsage.isHeld(image) && this.#users(image).length === 0;
    for (const listed of await images.list()) {
      if (!(await selects(listed)) || !isUnused(listed)) continue;
      // Caches the sizes of the layers while they exist.
      await this.#size(listed);
      if (await this.#isNeeded(listed)) continue;
      // A deploy's image may have been tagged or leased while the leader was asked.
      const image = stackOf(listed.config) ? await this.#named(listed) : listed;
      if (!(await selects(image)) || !isUnused(image)) continue;
      deleted.push(...(await this.#untag(image, image.names)), await this.#delete(image));
      for (const chainId of layersOf(image)) gone.add(chainId);
    }
    for (const image of await images.list()) {
      for (const chainId of layersOf(image)) gone.delete(chainId);
    }
    const reclaimed = await this.sizes.sum(gone);
    this.sizes.forget(gone);
    return { deleted, reclaimed };
  }

  /** Without a leader, only an image that a registry could supply again counts as unneeded. */
  async #isNeeded(image: NamedImage): Promise<boolean> {
    return this.#parts.imageUsage.isNeeded(image).catch(() => !image.pulled);
  }

  async #isLocalOnly({ manifestDescriptor }: StoredImage): Promise<boolean> {
    const info = await this.#parts.runtime.content.info(manifestDescriptor.digest);
    return Boolean(info?.labels[LOCAL_ONLY_LABEL]);
  }

  /**
   * Removes the digest reference of an image that also has a tag in that repository; the image
   * stays.
   */
  async #forgetDigest(image: NamedImage, reference: string): Promise<Removed[]> {
    const { images } = this.#parts.runtime;
    const digest = familiarReference(parseReference(reference));
    for (const name of image.names.filter((one) => digestOf(one).includes(digest))) {
      await images.setName(name.name, name.target, '');
    }
    this.#event('untag', image.id, digest);
    return [{ Untagged: digest }];
  }

  async #removeWhole(
    image: NamedImage,
    reference: string,
    options: { force: boolean },
  ): Promise<Removed[]> {
    if (isAmbiguous(image.names) && !options.force) {
      throw conflict(
        `conflict: unable to delete ${short(image.id)} (must be forced) - image is referenced in multiple repositories`,
      );
    }
    if (!options.force) this.#checkUnused(image, reference, 'delete');
    const running = this.#users(image).find(({ state }) => state.status === 'running');
    if (running) {
      throw conflict(
        `conflict: unable to delete ${short(image.id)} (cannot be forced) - image is being used by running container ${running.id.slice(0, 12)}`,
      );
    }
    return [...(await this.#untag(image, image.names)), await this.#delete(image)];
  }

  async #untag(image: NamedImage, names: readonly ImageName[]): Promise<Removed[]> {
    for (const { name } of names) {
      await this.#parts.runtime.images.removeName(name, { collect: false });
    }
    const left = image.names.filter((name) => !names.includes(name)).flatMap(digestOf);
    const digests = names.flatMap(digestOf).filter((digest) => !left.includes(digest));
    const gone = names.map(({ name }) => familiarReference(parseReference(name)));
    return [...new Set([...gone, ...digests])].map((name) => {
      this.#event('untag', image.id, name);
      return { Untagged: name };
    });
  }

  async #delete(image: StoredImage): Promise<Removed> {
    await this.#parts.runtime.images.removeName(image.id, { collect: true });
    this.#parts.imageUsage.forget(image.id);
    this.#event('delete', image.id);
    return { Deleted: image.id };
  }

  #checkUnused(image: StoredImage, reference: string, verb: 'untag' | 'delete'): void {
    const [user] = this.#users(image);
    if (!user) return;
    const running = user.state.status === 'running';
    const id = user.id.slice(0, 12);
    const message =
      verb === 'untag'
        ? `conflict: unable to remove repository reference "${reference}" (must force) - container ${id} is using its referenced image ${short(image.id)}`
        : `conflict: unable to delete ${short(image.id)} (${running ? 'cannot be forced' : 'must be forced'}) - image is being used by ${running ? 'running' : 'stopped'} container ${id}`;
    throw conflict(message);
  }

  #users(image: StoredImage): ContainerRecord[] {
    const records = this.#parts.table.all().map(({ record }) => record);
    return records.filter((record) => imagesOf(record).includes(image.id));
  }

  async #named(image: StoredImage): Promise<NamedImage> {
    const all = await this.#parts.runtime.images.list();
    return all.find(({ id }) => id === image.id) ?? { ...image, names: [] };
  }

  #size(image: StoredImage): Promise<number> {
    return this.sizes.sum(layersOf(image));
  }

  #event(action: string, id: string, name = id): void {
    this.#parts.events.emit('image', action, id, { name });
  }
}

const layersOf = ({ config }: StoredImage): string[] => chainIds(config.rootfs.diff_ids);

function parts(runtime: Runtime) {
  const { assembler, client, content, images, platform } = runtime;
  return { assembler, client, content, images, platform };
}

const short = (id: string): string => id.replace('sha256:', '').slice(0, 12);
