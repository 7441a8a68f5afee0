import { candidatesHint } from '../../../common/base/candidates.ts';
import { conflict, SwarmError } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/log/logger.ts';
import type { EngineDatabase } from '../record/database.ts';
import { type ContainerRecord, volumesOf } from '../record/record.ts';
import type { ContainerState, VolumeInfo } from '../types.ts';
import type { ContainerEntry } from './container.ts';

/** This node's containers, by ID and by name. Every change is written through to the database. */
export class ContainerTable {
  readonly #database: EngineDatabase;
  readonly #logger: Logger;
  readonly #byId = new Map<string, ContainerEntry>();
  readonly #idByName = new Map<string, string>();

  constructor(components: { database: EngineDatabase; logger: Logger }) {
    this.#database = components.database;
    this.#logger = components.logger;
  }

  all(): ContainerEntry[] {
    return [...this.#byId.values()];
  }

  byId(id: string): ContainerEntry | undefined {
    return this.#byId.get(id);
  }

  readonly recordOf = (id: string): ContainerRecord | undefined => this.#byId.get(id)?.record;

  /** Durably updates the containers that mount a renamed volume. */
  async repointVolume(from: VolumeInfo, { name, mountpoint }: VolumeInfo): Promise<void> {
    const users = this.all().filter(({ record }) => volumesOf(record).includes(from.name));
    for (const entry of users) {
      const mounts = entry.record.mounts.map((mount) => {
        if (mount.name !== from.name) return mount;
        const source = mountpoint + mount.source.slice(from.mountpoint.length);
        return { ...mount, name, source, anonymous: false };
      });
      entry.record = { ...entry.record, mounts };
    }
    await Promise.all(
      users.map(({ record }) => this.#database.putContainer(record, { sync: true })),
    );
  }

  /** The ids of the containers that mount a volume. */
  usersOfVolume(name: string): string[] {
    return this.all()
      .filter(({ record }) => volumesOf(record).includes(name))
      .map(({ id }) => id);
  }

  hasName(name: string): boolean {
    return this.#idByName.has(name);
  }

  /** By id, name or unique id prefix; `ref` may have Docker's leading slash. */
  get(ref: string): ContainerEntry {
    const name = ref.replace(/^\//, '');
    const exact = this.#byId.get(name) ?? this.#byId.get(this.#idByName.get(name) ?? '');
    if (exact) return exact;
    const matches = name ? this.all().filter(({ id }) => id.startsWith(name)) : [];
    if (matches.length === 1) return matches[0] as ContainerEntry;
    if (matches.length > 1) {
      throw new SwarmError(
        'SWM_INVALID_ARGUMENT',
        `Multiple IDs found with provided prefix: ${name}`,
        {
          hint: candidatesHint(
            matches.map(({ id, record }) => `${id.slice(0, 12)} (${record.name})`),
          ),
        },
      );
    }
    throw new SwarmError('SWM_NOT_FOUND', `No such container: ${ref}`);
  }

  /** Reserves a name before the container is created. Throws SWM_CONFLICT. */
  reserve(name: string, id: string): void {
    const holder = this.#idByName.get(name);
    if (holder !== undefined) {
      throw conflict(
        `Conflict. The container name "/${name}" is already in use by container "${holder}". ` +
          'You have to remove (or rename) that container to be able to reuse that name.',
      );
    }
    this.#idByName.set(name, id);
  }

  release(name: string): void {
    this.#idByName.delete(name);
  }

  /** The name must already be reserved. */
  async add(entry: ContainerEntry): Promise<void> {
    await this.#database.putContainer(entry.record, { sync: true });
    this.#byId.set(entry.id, entry);
  }

  /** Adds an entry that was read from the database. */
  restore(entry: ContainerEntry): void {
    this.#byId.set(entry.id, entry);
    this.#idByName.set(entry.record.name, entry.id);
  }

  async update(entry: ContainerEntry, change: Partial<ContainerRecord>): Promise<void> {
    entry.record = { ...entry.record, ...change };
    if (!entry.removed) await this.#database.putContainer(entry.record, { sync: false });
  }

  /**
   * Records a change that has already happened, even if the write fails on a full disk. The next
   * update persists it, and a daemon that restarts before then rediscovers it.
   */
  async note(entry: ContainerEntry, change: Partial<ContainerRecord>): Promise<void> {
    await this.update(entry, change).catch((error: unknown) => {
      this.#logger.error({ err: error, id: entry.id }, 'failed to persist container state');
    });
  }

  async updateState(entry: ContainerEntry, change: Partial<ContainerState>): Promise<void> {
    await this.update(entry, { state: { ...entry.record.state, ...change } });
  }

  async delete(entry: ContainerEntry): Promise<void> {
    entry.removed = true;
    await this.#database.deleteContainer(entry.id);
    this.#byId.delete(entry.id);
    this.#idByName.delete(entry.record.name);
  }
}
