import { randomUUID } from 'node:crypto';
import { rename, writeFile } from 'node:fs/promises';
import { keptName } from '../../../../common/backups/kept-name.ts';
import type { DiskReserve } from '../../disk-reserve.ts';
import { hasEntries, keepDirectory } from '../../volume/keep-data.ts';
import { dataPath } from '../transfer/staged-index.ts';
import type { Seeds } from '../transfer/transfers.ts';
import type { StandbyRecord } from './catalog.ts';
import {
  completePromotions,
  type PromoteComponents,
  type PromoteRequest,
  promote,
} from './promote.ts';
import { type Snapshots, StandbySource } from './source.ts';
import { StandbyStore, type StandbyStoreComponents, seedMarker, stagingKey } from './store.ts';
import { StandbyTarget } from './target.ts';

export interface StandbysComponents extends StandbyStoreComponents {
  readonly snapshots: Snapshots;
  readonly reserve: Pick<DiskReserve, 'freeSpace'>;
}

/** This node's side of standby copies. See docs/internals/volume-transfer.md. */
export class VolumeStandbys implements Seeds {
  readonly source: StandbySource;
  readonly target: StandbyTarget;
  readonly #parts: StandbysComponents & PromoteComponents;

  constructor(components: StandbysComponents, init: { dir: string }) {
    this.#parts = { ...components, store: new StandbyStore(components, init) };
    this.source = new StandbySource(components);
    this.target = new StandbyTarget(this.#parts);
  }

  /** Before containers start, so that none finds half of a promoted group. Never rejects. */
  async load(): Promise<void> {
    const { logger, store, volumes } = this.#parts;
    const warn = (err: unknown) => logger.warn({ err }, 'failed to recover standby copies');
    await store.open().catch(warn);
    for (const { name } of store.catalog.all())
      await completePromotions(this.#parts, [name]).catch(warn);
    volumes.stamps.onChange((name) => {
      const record = store.catalog.get(name);
      if (record && !record.promotedAs) this.#dropIfVoid(record).catch(warn);
    });
  }

  async list(): Promise<StandbyRecord[]> {
    const { store } = this.#parts;
    await store.open();
    const records = store.catalog.all();
    const isVoid = await Promise.all(records.map((record) => store.isVoid(record)));
    return records.filter((_, i) => !isVoid[i]);
  }

  promote(request: PromoteRequest, signal: AbortSignal): Promise<{ kept: string[] }> {
    return this.#parts.store.exclusive(request.volumes, signal, async () => {
      await this.#abandonUpdates(request.volumes);
      await this.#parts.reserve.freeSpace();
      // A late sync waits for a promotion instead of cancelling it.
      return { kept: await promote(this.#parts, request, signal) };
    });
  }

  /** Turns the copy into a volume. One rename fills that and voids the record, so a crash loses nothing. */
  keep(name: string, snapshotId: string, signal: AbortSignal): Promise<void> {
    const { logger, reserve, store, volumes } = this.#parts;
    return store.exclusive([name], signal, async () => {
      await completePromotions(this.#parts, [name]);
      const record = store.catalog.get(name);
      if (!record || record.snapshotId !== snapshotId) return;
      await this.#abandonUpdates([name]);
      await reserve.freeSpace();
      await store.replay(record, signal);
      const path = dataPath(store.pathOf(record.dir));
      if (await hasEntries(path)) {
        const keptAs = keptName(name, snapshotId);
        await keepDirectory(volumes, { name, path, stack: record.stamp.origin?.stack }, keptAs);
        logger.info({ volume: name, keptAs }, 'kept the standby copy of replaced data');
      }
      await store.drop(name);
    });
  }

  discard(volumes: readonly string[], signal: AbortSignal): Promise<void> {
    const { logger, store } = this.#parts;
    return store.exclusive(volumes, signal, async () => {
      await this.#abandonUpdates(volumes);
      await completePromotions(this.#parts, volumes);
      for (const volume of volumes) {
        if (store.catalog.get(volume)) logger.info({ volume }, 'removing a standby copy');
        await store.drop(volume);
      }
    });
  }

  find(volume: string, dataId: string): StandbyRecord | undefined {
    const record = this.#parts.store.catalog.get(volume);
    return record?.stamp.id === dataId && !record.promotedAs ? record : undefined;
  }

  async seed(
    volume: string,
    dataId: string,
    destination: string,
    signal: AbortSignal,
  ): Promise<void> {
    const { logger, staging, store } = this.#parts;
    if (!this.find(volume, dataId)) return;
    const key = `seed-${randomUUID()}`;
    const link = async () => {
      const record = this.find(volume, dataId);
      if (!record) return;
      const to = staging.pathOf(key);
      await store.replay(record, signal);
      await staging.create(key);
      await writeFile(seedMarker(to, record), '');
      await this.#parts.run('seed', { from: store.pathOf(record.dir), to }, { signal });
      await rename(to, destination);
    };
    await store.exclusive([volume], signal, () =>
      staging.exclusive(key, signal, link).catch((err: unknown) => {
        signal.throwIfAborted();
        logger.warn({ volume, err }, 'cannot start the move from the standby copy');
      }),
    );
  }

  async #abandonUpdates(volumes: readonly string[]): Promise<void> {
    this.target.cancel(volumes);
    for (const volume of volumes) await this.#parts.staging.discard(stagingKey(volume));
  }

  async #dropIfVoid(record: StandbyRecord): Promise<void> {
    if (await this.#parts.store.isVoid(record)) {
      const names = [record.name];
      // `exclusive` drops it.
      await this.#parts.store.exclusive(names, new AbortController().signal, () =>
        this.#abandonUpdates(names),
      );
    }
  }
}
