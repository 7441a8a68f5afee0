import { SwarmError } from '../../../../common/base/errors.ts';
import { newHexId } from '../../../../common/base/ids.ts';
import type { Random } from '../../../../common/base/random.ts';
import { originFrom } from '../../../../common/data/volume-origin.ts';
import { hasRemoteOptions } from '../../../../common/data/volume-policy.ts';
import { cleanPath, isBindName } from '../../../../common/data/volume-stamp.ts';
import { silentLogger } from '../../../../common/log/logger.ts';
import { checkKeptRemoval } from '../../../../worker/engine/data/kept/rules.ts';
import type { MountPoint, VolumeInfo, VolumesApi } from '../../../../worker/engine/types.ts';
import type { MountRequest } from '../../../../worker/engine/volume/mounts.ts';
import { checkActive, type StampEntry } from '../../../../worker/engine/volume/stamp-rules.ts';
import {
  type StampStorage,
  StampTable,
  type Swap,
} from '../../../../worker/engine/volume/stamp-table.ts';
import type { DeleteReason, WriterName } from '../../../../worker/engine/volume/types.ts';

type Containers = () => Iterable<{ readonly id: string; mounts: readonly MountPoint[] }>;

/** Volumes and bind sources in memory, under the product's stamp table. */
export class FakeVolumes implements VolumesApi {
  /** The data, by volume name or bind source. Deleting an entry loses the directory. */
  readonly contents = new Map<string, string[]>();
  readonly remoteBinds = new Set<string>();
  readonly stored = new Map<string, StampEntry>();
  readonly names = new Map<string, readonly WriterName[]>();
  stamps: StampTable;
  writeError: Error | undefined;
  readonly #volumes = new Map<string, VolumeInfo>();
  /** By volume: the end of its `whilePinned`. */
  readonly #pins = new Map<string, Promise<unknown>>();
  readonly #newTable: () => StampTable;
  readonly #random: Random;
  readonly #containers: Containers;

  constructor(random: Random, containers: Containers = () => []) {
    this.#random = random;
    this.#containers = containers;
    const storage: StampStorage = {
      read: async (name) => this.stored.get(name),
      write: async (name, entry) => {
        if (this.writeError) throw this.writeError;
        this.stored.set(name, entry);
      },
      remove: async (name) => void this.stored.delete(name),
      countFiles: async (name, limit) => Math.min(limit, this.contents.get(name)?.length ?? 0),
      probe: async (name) => {
        if (!this.contents.has(name)) return 'missing';
        const isRemote = isBindName(name)
          ? this.remoteBinds.has(name)
          : hasRemoteOptions(this.#volumes.get(name)?.options ?? {});
        return isRemote ? 'remote' : 'local';
      },
    };
    this.#newTable = () => new StampTable({ storage, random, logger: silentLogger });
    this.stamps = this.#newTable();
  }

  /** A new daemon knows only the stamps that were stored. */
  async reload(): Promise<void> {
    this.#pins.clear();
    this.stamps = this.#newTable();
    await Promise.all(Array.from(this.stored.keys(), (name) => this.stamps.load(name)));
  }

  /** Returns a function that puts the disk back as it is now. `reload` must follow it. */
  image(): () => void {
    const maps: Map<string, unknown>[] = [this.contents, this.stored, this.#volumes];
    const images = maps.map((map) => new Map(map));
    return () => {
      for (const [index, map] of maps.entries()) {
        map.clear();
        for (const [name, value] of images[index] ?? []) map.set(name, value);
      }
    };
  }

  async create(spec: Parameters<VolumesApi['create']>[0]): Promise<VolumeInfo> {
    const volume = this.#register(spec.name || newHexId(this.#random), spec);
    const labelled = originFrom(spec.labels, spec.options);
    const origin = { ...labelled, stack: spec.stack ?? labelled.stack };
    if (spec.name) await this.stamps.ensure(spec.name, { ...spec, origin });
    return volume;
  }

  /** For `stamps.install` and `stamps.restore`. */
  swap(name: string, data: readonly string[], labels: VolumeInfo['labels'] = {}): Swap {
    return async (entry) => {
      this.#register(name, { labels });
      this.contents.set(name, [...data]);
      this.stored.set(name, entry);
    };
  }

  /** Creates what a new container mounts. Bind sources are always created. */
  async mountPoint(
    request: MountRequest,
    isProvisional: boolean,
    stack?: string,
  ): Promise<MountPoint> {
    const { type, source, target, readOnly, labels, driverOptions: options } = request;
    const point = {
      ...request,
      name: '',
      destination: target,
      readWrite: !readOnly,
      anonymous: false,
    };
    if (type === 'bind' && !this.contents.has(cleanPath(source)))
      this.contents.set(cleanPath(source), []);
    if (type !== 'volume') return point;
    const { name } = await this.create({ name: source, labels, options, isProvisional, stack });
    checkActive(name, this.stamps.get(name));
    return { ...point, name, anonymous: source === '' };
  }

  async rename(from: string, to: Parameters<VolumesApi['rename']>[1]): Promise<void> {
    const { name } = await this.create({ ...to, isProvisional: true });
    this.contents.set(name, this.contents.get(from) ?? []);
    for (const container of this.#containers()) {
      container.mounts = container.mounts.map((mount) =>
        mount.name === from ? { ...mount, name, anonymous: false } : mount,
      );
    }
    await this.remove(from, true);
  }

  recreate(name: string): Promise<void> {
    return this.stamps.renew(name, async () => this.contents.set(name, []));
  }

  stampOf(name: string) {
    return this.stamps.reported(name);
  }

  writerNames(name: string) {
    return this.names.get(name) ?? [];
  }

  setWriterNames(name: string, names: readonly WriterName[]): void {
    if (this.writeError) throw this.writeError;
    this.names.set(name, names);
  }

  list(): VolumeInfo[] {
    return [...this.#volumes.values()];
  }

  inspect(name: string): VolumeInfo {
    const volume = this.#volumes.get(name);
    if (!volume) throw new SwarmError('SWM_NOT_FOUND', `get ${name}: no such volume`);
    return volume;
  }

  async whilePinned<T>(name: string, action: () => Promise<T>): Promise<T> {
    while (this.#pins.has(name)) await this.#pins.get(name);
    const result = action().finally(() => this.#pins.delete(name));
    this.#pins.set(
      name,
      result.catch(() => undefined),
    );
    return result;
  }

  async remove(name: string, force: boolean, reason: DeleteReason = 'named'): Promise<void> {
    while (this.#pins.has(name)) await this.#pins.get(name);
    if (!force) this.inspect(name);
    if (this.users(name).length > 0) throw new SwarmError('SWM_CONFLICT', 'volume is in use');
    if (typeof reason === 'object') checkKeptRemoval(name, this.stamps.get(name), reason);
    this.#volumes.delete(name);
    this.contents.delete(name);
    this.names.delete(name);
    await this.stamps.remove(name);
  }

  users(name: string): string[] {
    return [...this.#containers()]
      .filter(({ mounts }) => mounts.some((mount) => mount.name === name))
      .map(({ id }) => id);
  }

  async size(name: string): Promise<number> {
    return this.contents.get(name)?.length ?? 0;
  }

  async isBlank(name: string): Promise<boolean> {
    return (await this.size(name)) === 0 && this.users(name).length === 0;
  }

  async prune({ all, selects }: Parameters<VolumesApi['prune']>[0]) {
    const deleted = this.list()
      .filter((volume) => (all || !this.stamps.get(volume.name)) && selects(volume))
      .filter(
        ({ labels, name }) => this.stamps.isPrunable(name, labels) && this.users(name).length === 0,
      )
      .map(({ name }) => name);
    await Promise.all(deleted.map((name) => this.remove(name, true)));
    return { deleted, reclaimed: 0 };
  }

  #register(name: string, { labels = {}, options = {} }: Partial<VolumeInfo>): VolumeInfo {
    if (!this.#volumes.has(name)) {
      this.#volumes.set(name, {
        name,
        driver: 'local',
        mountpoint: '',
        createdAt: 0,
        labels,
        options,
      });
      this.contents.set(name, this.contents.get(name) ?? []);
    }
    return this.inspect(name);
  }
}
