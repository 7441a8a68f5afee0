// The Engine API reads files only from containers. These never start, so their image is empty.
import { Readable } from 'node:stream';
import type { Mount } from '../../../../common/api/docker/objects.ts';
import { TarReader } from '../../../../common/formats/tar/reader.ts';
import { endMarker, packBytes } from '../../../../common/formats/tar/writer.ts';
import { type ApiClient, ApiError, filtersQuery, ignoreNotFound } from '../../../client/client.ts';
import { showProgress } from '../../../output/json-progress.ts';
import { type Container, LABELS } from '../model.ts';

const IMAGE = 'localhost/swarmctl-import-helper';
const MOUNT_POINT = '/data';

export const TEMPORARY = { [LABELS.helper]: 'temporary' };
export const TEMPORARY_FILTER = filtersQuery([`label=${LABELS.helper}=temporary`]);

/** For `catch`: undefined for a 409. */
function ignoreConflict(error: unknown): undefined {
  if (!(error instanceof ApiError && error.status === 409)) throw error;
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

  /** Returns a function that starts a tar stream of the volume. */
  async openVolume(name: string): Promise<() => Promise<Readable>> {
    const id = await this.#create(await this.#volumeMount(name));
    return () => this.#archive(id, `${MOUNT_POINT}/.`);
  }

  /** Docker deletes an anonymous volume with its task, unless another container refers to it. */
  async keepVolume(name: string): Promise<void> {
    await this.#create(
      await this.#volumeMount(name),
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

  /** Also removes the helpers of an interrupted run. The image stays while it keeps a volume. */
  async removeHelpers(): Promise<void> {
    for (const { Id } of await this.#api.get<Container[]>('/containers/json', {
      all: 1,
      ...TEMPORARY_FILTER,
    }))
      await this.#api.delete(`/containers/${Id}`).catch(ignoreNotFound);
    for (const { Id } of await this.#api.get<{ Id: string }[]>('/images/json', TEMPORARY_FILTER))
      await this.#api.delete(`/images/${Id}`).catch(ignoreNotFound).catch(ignoreConflict);
  }

  async #readPath<T>(Source: string, read: (tar: TarReader) => Promise<T>): Promise<T> {
    const tar = await this.#archive(await this.#create({ Type: 'bind', Source }), MOUNT_POINT);
    return read(new TarReader(tar)).finally(() => tar.destroy());
  }

  async #volumeMount(name: string): Promise<Mount> {
    // Mounting a volume that has vanished would create an empty one.
    await this.#api.get(`/volumes/${encodeURIComponent(name)}`);
    return { Type: 'volume', Source: name, VolumeOptions: { NoCopy: true } };
  }

  #archive(id: string, path: string): Promise<Readable> {
    return this.#api.stream('GET', `/containers/${id}/archive`, { query: { path } });
  }

  /** A container with a name outlives the import. */
  async #create(mount: Mount, name?: string): Promise<string> {
    const body = {
      Image: IMAGE,
      Cmd: ['never-started'],
      Env: this.#constraints.map((rule) => `constraint:${rule}`),
      Labels: name ? { [LABELS.helper]: 'keeps-volume' } : TEMPORARY,
      HostConfig: {
        NetworkMode: 'none',
        Mounts: [{ ...mount, Target: MOUNT_POINT, ReadOnly: true }],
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
