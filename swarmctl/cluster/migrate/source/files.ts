// The Engine API reads files only from containers. These never start, so their image is empty.
import { posix } from 'node:path';
import { Readable } from 'node:stream';
import type { Mount } from '../../../../common/api/docker/objects.ts';
import { isBindName } from '../../../../common/data/names.ts';
import { decodeUtf8 } from '../../../../common/formats/tar/entry.ts';
import { TarReader } from '../../../../common/formats/tar/reader.ts';
import { endMarker, packBytes } from '../../../../common/formats/tar/writer.ts';
import { BIND_COPY_LIMITS } from '../../../../common/limits/bind-copies.ts';
import { filesDigest } from '../../../../common/stacks/migration-record.ts';
import { type ApiClient, ApiError, filtersQuery, ignoreNotFound } from '../../../client/client.ts';
import { showProgress } from '../../../output/json-progress.ts';
import { type Container, type HostPath, LABELS } from '../model.ts';

const IMAGE = 'localhost/swarmctl-import-helper';
const MOUNT_POINT = '/data';

export const TEMPORARY = { [LABELS.helper]: 'temporary' };
export const TEMPORARY_FILTER = filtersQuery([`label=${LABELS.helper}=temporary`]);

/** For `catch`: undefined for a 409. */
function ignoreConflict(error: unknown): undefined {
  if (!(error instanceof ApiError && error.status === 409)) throw error;
}

interface PathShape {
  readonly isFile?: boolean | undefined;
  /** Directories that appear empty, relative to the path. */
  readonly hidden?: readonly string[] | undefined;
}

/** The volumes and host paths of one node. */
export class NodeFiles {
  readonly #api: ApiClient;
  readonly #constraints: readonly string[];

  /** `nodeId` selects a node of a cluster API. */
  constructor(api: ApiClient, nodeId?: string) {
    this.#api = api;
    this.#constraints = nodeId ? [`node==${nodeId}`] : [];
  }

  /** Returns a function that starts a tar stream of a volume, or of a host path as its volume holds it. */
  async open(
    name: string,
    { isFile = false, hidden = [] }: PathShape = {},
  ): Promise<() => Promise<Readable>> {
    const id = await this.#create(
      isBindName(name) ? pathMounts(name, { isFile, hidden }) : [await this.#volumeMount(name)],
    );
    return () => this.#archive(id, `${MOUNT_POINT}/.`);
  }

  /** Leaves no container behind, since a dry run uses it. */
  async describe(path: string, hidden: readonly string[]): Promise<HostPath> {
    const id = await this.#create(pathMounts(path, { hidden })).catch((error: unknown) => {
      // Docker refuses to mount a missing path.
      if (!(error instanceof ApiError && error.status === 400)) throw error;
    });
    if (!id) return { kind: 'other' };
    const tar = await this.#archive(id, MOUNT_POINT);
    try {
      return await describeArchive(new TarReader(tar), posix.basename(path));
    } finally {
      tar.destroy();
      await this.#api.delete(`/containers/${id}`, { v: 1 });
    }
  }

  /** Docker deletes an anonymous volume with its task, unless another container refers to it. */
  async keepVolume(name: string): Promise<void> {
    await this.#create(
      [await this.#volumeMount(name)],
      `swarmctl-import-keep-${name.slice(0, 12)}`,
    ).catch(ignoreConflict);
  }

  /** Undefined unless `path` is a regular file of at most `maxBytes`. */
  readFile(path: string, maxBytes: number): Promise<Buffer | undefined> {
    return this.#readPath(path, async (tar) => {
      let data: Buffer | undefined;
      for await (const { entry, content } of tar.members()) {
        if (entry.type !== 'file' || entry.size > maxBytes) return undefined;
        data = Buffer.concat(await Readable.from(content).toArray());
      }
      return data;
    });
  }

  /** Whether there is more than directories at `path`. Throws ApiError if it does not exist. */
  hasFiles(path: string): Promise<boolean> {
    return this.#readPath(path, async (tar) => {
      for await (const { entry } of tar.members()) if (entry.type !== 'directory') return true;
      return false;
    });
  }

  /** Also those of an interrupted run. `v` spares the volumes that they mount by name. */
  async removeHelpers(): Promise<void> {
    for (const { Id } of await this.#api.get<Container[]>('/containers/json', {
      all: 1,
      ...TEMPORARY_FILTER,
    }))
      await this.#api.delete(`/containers/${Id}`, { v: 1 }).catch(ignoreNotFound);
    await this.removeImage();
  }

  /** It stays while a helper has it. */
  async removeImage(): Promise<void> {
    for (const { Id } of await this.#api.get<{ Id: string }[]>('/images/json', TEMPORARY_FILTER))
      await this.#api.delete(`/images/${Id}`).catch(ignoreNotFound).catch(ignoreConflict);
  }

  async #readPath<T>(Source: string, read: (tar: TarReader) => Promise<T>): Promise<T> {
    const tar = await this.#archive(await this.#create(pathMounts(Source, {})), MOUNT_POINT);
    return read(new TarReader(tar)).finally(() => tar.destroy());
  }

  async #volumeMount(name: string): Promise<Mount> {
    // Mounting a volume that has vanished would create an empty one.
    await this.#api.get(`/volumes/${encodeURIComponent(name)}`);
    return {
      Type: 'volume',
      Source: name,
      Target: MOUNT_POINT,
      ReadOnly: true,
      VolumeOptions: { NoCopy: true },
    };
  }

  #archive(id: string, path: string): Promise<Readable> {
    return this.#api.stream('GET', `/containers/${id}/archive`, { query: { path } });
  }

  /** A container with a name outlives the import. */
  async #create(Mounts: readonly Mount[], name?: string): Promise<string> {
    const body = {
      Image: IMAGE,
      Cmd: ['never-started'],
      Env: this.#constraints.map((rule) => `constraint:${rule}`),
      Labels: name ? { [LABELS.helper]: 'keeps-volume' } : TEMPORARY,
      HostConfig: {
        NetworkMode: 'none',
        Mounts,
      },
    };
    if (!(await this.#api.get(`/images/${IMAGE}/json`).catch(ignoreNotFound))) {
      const layer = Readable.from([packBytes('empty', ''), endMarker()]);
      const query = {
        fromSrc: '-',
        repo: IMAGE,
        changes: `LABEL ${LABELS.helper}=temporary`,
        constraint: this.#constraints,
      };
      await showProgress(await this.#api.upload('POST', '/images/create', layer, query), undefined);
    }
    return (await this.#api.post<{ Id: string }>('/containers/create', { body, query: { name } }))
      .Id;
  }
}

function pathMounts(Source: string, { isFile, hidden = [] }: PathShape): Mount[] {
  const Target = isFile ? posix.join(MOUNT_POINT, posix.basename(Source)) : MOUNT_POINT;
  return [
    { Type: 'bind', Source, Target, ReadOnly: true },
    ...hidden.map((path) => ({ Type: 'volume', Target: posix.join(Target, path) })),
  ];
}

/** Reads no more than a deploy would copy. */
async function describeArchive(tar: TarReader, name: string): Promise<HostPath> {
  const inVolume = (path: string) => decodeUtf8(path).replace(/^[^/]*\/?/, '') || name;
  const files = new Map<string, Buffer>();
  let kind: HostPath['kind'] = 'other';
  let [entries, bytes] = [-1, 0];
  for await (const { entry, content } of tar.members()) {
    const { type, size, target } = entry;
    if (entries < 0 && (type === 'file' || type === 'directory')) kind = type;
    const path = inVolume(entry.path);
    if (path.split('/').includes('.git')) continue;
    entries++;
    bytes += size;
    if (entries > BIND_COPY_LIMITS.entries.max || bytes > BIND_COPY_LIMITS.bytes.max)
      return { kind };
    const data =
      type === 'file'
        ? Buffer.concat(await Readable.from(content).toArray())
        : type === 'link' && files.get(inVolume(target));
    if (data) files.set(path, data);
  }
  return { kind, digest: filesDigest(files) };
}
