import { Readable } from 'node:stream';
import { SwarmError } from '../../../../common/base/errors.ts';
import type {
  ImageDetail,
  ImagesApi,
  Progress,
  RegistryAuth,
  VolumeInfo,
  VolumesApi,
} from '../../../../worker/index.ts';
import { seededRandom } from '../../../support/seeded-random.ts';
import { FakeVolumes as StampedVolumes } from '../../worker/agent/fake-volumes.ts';

const DIGEST = `sha256:${'3'.repeat(64)}`;

/** A registry that has every image but those whose name contains `missing`. */
export class FakeImages implements ImagesApi {
  readonly #images: ImageDetail[] = [image('alpine:latest')];
  readonly calls: string[] = [];
  /** The credentials of the last pull. */
  auth: RegistryAuth | undefined;

  lease(): void {}

  async pull(
    reference: string,
    options: { auth?: RegistryAuth; progress?: Progress; signal?: AbortSignal },
  ): Promise<ImageDetail> {
    this.auth = options.auth;
    this.calls.push(`pull ${reference}`);
    if (reference.includes('denied')) throw new SwarmError('SWM_NOT_FOUND', 'pull access denied');
    const short = reference.replace('docker.io/library/', '');
    const tag = short.split(':')[1] ?? 'latest';
    options.progress?.({ status: 'Pulling from library/x', id: tag });
    if (reference.includes('broken')) throw new SwarmError('SWM_UNAVAILABLE', 'connection reset');
    options.progress?.({ status: `Digest: ${DIGEST}` });
    const pulled = image(short);
    this.#images.push(pulled);
    return pulled;
  }

  /** As a build leaves it: an image that no registry has. */
  made(tag: string, { id, at = 0 }: { id?: string; at?: number } = {}): void {
    this.#images.push({ ...image(tag), ...(id ? { id } : {}), taggedAt: { [tag]: at } });
  }

  async push(reference: string, options: Parameters<ImagesApi['push']>[1]): Promise<void> {
    this.auth = options.auth;
    this.calls.push(`push ${reference}`);
    options.progress({ status: 'The push refers to repository [x]' });
    if (reference.includes('denied')) throw new SwarmError('SWM_PERMISSION_DENIED', 'denied: no');
    options.progress({ progressDetail: {}, aux: { Tag: 'v1', Digest: DIGEST, Size: 5 } });
  }

  async load(tar: AsyncIterable<Buffer>): Promise<string[]> {
    let size = 0;
    for await (const chunk of tar) size += chunk.length;
    if (size === 4) throw new SwarmError('SWM_INVALID_ARGUMENT', 'the archive is no tar archive');
    return [`loaded:${size}`];
  }

  async assemble(): Promise<string> {
    throw new Error('only the real builder assembles images');
  }

  async upload(stack: string, tar: AsyncIterable<Buffer>): Promise<ImageDetail> {
    await this.load(tar);
    return { ...image('uploaded:latest'), owner: stack };
  }

  async uploadUsage(): ReturnType<ImagesApi['uploadUsage']> {
    return { Images: 0, Bytes: 0, Architecture: 'amd64' };
  }

  async import(tar: AsyncIterable<Buffer>, options: object): Promise<string> {
    this.calls.push(`import ${JSON.stringify(options)} ${(await this.load(tar)).join()}`);
    return DIGEST;
  }

  async commit(container: string, options: object): Promise<string> {
    this.calls.push(`commit ${container} ${JSON.stringify(options)}`);
    return DIGEST;
  }

  async save(references: readonly string[]): Promise<AsyncIterable<Buffer>> {
    for (const reference of references) await this.inspect(reference);
    return Readable.from(references.map((reference) => Buffer.from(`${reference};`)));
  }

  async list() {
    return this.#images;
  }

  async inspect(reference: string): Promise<ImageDetail> {
    const tagged = reference.includes(':') ? reference : `${reference}:latest`;
    const found = this.#images.find(({ repoTags }) => repoTags.includes(tagged));
    if (!found) throw new SwarmError('SWM_NOT_FOUND', `No such image: ${tagged}`);
    return found;
  }

  async tag(reference: string, repo: string, tag: string): Promise<void> {
    this.calls.push(`tag ${reference} ${repo} ${tag}`);
  }

  async remove(reference: string) {
    await this.inspect(reference);
    return [{ Untagged: reference }];
  }

  async prune({ selects }: Parameters<ImagesApi['prune']>[0]) {
    const deleted = this.#images.filter(selects).map(({ id }) => ({ Deleted: id }));
    return { deleted, reclaimed: 5 };
  }

  async diskUsage() {
    return { layers: 7_000_000, shared: new Map(this.#images.map(({ id }) => [id, 3_000_000])) };
  }

  async localOnlyBytes() {
    return 0;
  }

  async holders(): Promise<string[]> {
    return [];
  }

  async login({ username, password, serveraddress }: RegistryAuth): Promise<void> {
    this.calls.push(`login ${username} ${serveraddress}`);
    if (password === 'wrong') throw new SwarmError('SWM_UNAUTHENTICATED', 'unauthorized');
  }

  async localVersions(): Promise<never[]> {
    return [];
  }

  async localDistribution(): Promise<undefined> {}

  async distribution(reference: string) {
    if (reference.includes('missing')) {
      throw new SwarmError('SWM_NOT_FOUND', `manifest of ${reference} not found`);
    }
    return {
      mediaType: 'application/vnd.oci.image.index.v1+json',
      digest: DIGEST,
      size: 1_234,
      platforms: [{ architecture: 'amd64', os: 'linux' }],
    };
  }
}

function image(tag: string): ImageDetail {
  return {
    id: `sha256:${'1'.repeat(64)}`,
    repoTags: [tag],
    repoDigests: [],
    taggedAt: { [tag]: Date.UTC(2026, 0, 2) },
    manifest: {
      mediaType: 'application/vnd.oci.image.manifest.v1+json',
      digest: DIGEST,
      size: 400,
      platform: { architecture: 'amd64', os: 'linux' },
    },
    createdAt: Date.UTC(2026, 0, 1),
    size: 8_000_000,
    contentSize: 3_000_000,
    labels: { of: 'test' },
    architecture: 'amd64',
    os: 'linux',
    author: 'somebody',
    config: { Cmd: ['sh'] },
    layers: [DIGEST],
    history: [{ created: 0, createdBy: 'ADD /', comment: 'first', size: 7 }],
  };
}

export class FakeVolumes implements VolumesApi {
  readonly stamps = new StampedVolumes(seededRandom(1)).stamps;
  readonly stampOf = (name: string) => this.stamps.reported(name);
  readonly recreate = () => Promise.reject(new Error('only the agent recreates volumes'));
  readonly rename = () => Promise.reject(new Error('only the agent renames volumes'));
  readonly #volumes = new Map<string, VolumeInfo>();
  readonly users: VolumesApi['users'];

  constructor(users: VolumesApi['users']) {
    this.users = users;
  }

  async create(spec: {
    name?: string;
    driver?: string;
    labels?: Record<string, string>;
    options?: Record<string, string>;
  }): Promise<VolumeInfo> {
    const name = spec.name ?? 'generated';
    const volume: VolumeInfo = {
      name,
      driver: spec.driver ?? 'local',
      mountpoint: `/volumes/${name}`,
      createdAt: 0,
      labels: spec.labels ?? {},
      options: spec.options ?? {},
    };
    this.#volumes.set(name, volume);
    return volume;
  }

  list(): readonly VolumeInfo[] {
    return [...this.#volumes.values()];
  }

  inspect(name: string): VolumeInfo {
    const volume = this.#volumes.get(name);
    if (!volume) throw new SwarmError('SWM_NOT_FOUND', `get ${name}: no such volume`);
    return volume;
  }

  writerNames() {
    return [];
  }

  setWriterNames(): void {}

  async isBlank(name: string): Promise<boolean> {
    return this.users(name).length === 0;
  }

  async remove(name: string): Promise<void> {
    this.inspect(name);
    this.#volumes.delete(name);
  }

  async size() {
    return 9;
  }

  async prune({ all, selects }: Parameters<VolumesApi['prune']>[0]) {
    const volumes = this.list().filter((volume) => all || volume.name === 'generated');
    return { deleted: volumes.filter(selects).map(({ name }) => name), reclaimed: 9 };
  }
}
