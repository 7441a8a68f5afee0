import { randomUUID } from 'node:crypto';
import { rename, writeFile } from 'node:fs/promises';
import { dataVersionOf } from '../../../../common/data/lineage.ts';
import { machineFiles } from '../../../../common/system/storage/files.ts';
import {
  type DataVersion,
  VolumeStamp_State as State,
} from '../../../../proto/gen/swarm/volumes.ts';
import type { DiskReserve } from '../../disk/reserve.ts';
import type { StandbySuccessor } from '../install-rules.ts';
import { standbyReason } from '../install-rules.ts';
import type { Seeds } from '../transfer/transfers.ts';
import type { StandbyRecord } from './catalog.ts';
import type { RetireReason } from './drop-rules.ts';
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

/** This node's side of standby copies. See docs/internals/data-operations.md#transfer. */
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
    const noteLastWrite = (name: string): void => {
      const { state, lastWriteMs, isRemote } = volumes.stampOf(name) ?? {};
      if (
        state !== State.SUPERSEDED ||
        lastWriteMs ||
        isRemote ||
        !volumes.has(name) ||
        volumes.isMounted(name)
      )
        return;
      this.#measure(name, new AbortController().signal).catch((err: unknown) =>
        logger.warn({ volume: name, err }, 'failed to measure a superseded volume'),
      );
    };
    volumes.stamps.onChange(noteLastWrite);
    volumes.unmounted.add(noteLastWrite);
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

  /** Turns the copy into a volume. */
  keep(name: string, snapshotId: string, signal: AbortSignal): Promise<void> {
    const { reserve, store } = this.#parts;
    return store.exclusive([name], signal, async () => {
      await completePromotions(this.#parts, [name]);
      const record = store.catalog.get(name);
      if (!record || record.snapshotId !== snapshotId) return;
      await this.#abandonUpdates([name]);
      await reserve.freeSpace();
      await store.drop(name, { kind: 'diverged' }, signal);
    });
  }

  /** Also removes a partial transfer. */
  discard(name: string, reason: RetireReason, signal: AbortSignal): Promise<void> {
    const { store } = this.#parts;
    return store.exclusive([name], signal, async () => {
      await this.#abandonUpdates([name]);
      await completePromotions(this.#parts, [name]);
      await store.drop(name, reason, signal);
    });
  }

  /** Measures this node's volume, so that its stamp shows a loss or late writes. */
  async inspect(name: string, signal: AbortSignal): Promise<DataVersion | undefined> {
    const { volumes } = this.#parts;
    if (volumes.has(name) && (await volumes.stamps.verify(name))) await this.#measure(name, signal);
    const stamp = volumes.stampOf(name);
    return stamp && dataVersionOf(stamp);
  }

  find(volume: string, successor: StandbySuccessor): StandbyRecord | undefined {
    const { store, volumes } = this.#parts;
    const record = store.catalog.get(volume);
    const isFree =
      record && !record.promotedAs && standbyReason(volumes, record, successor) === undefined;
    return isFree ? record : undefined;
  }

  async isSeeded(volume: string, dir: string): Promise<boolean> {
    const record = this.#parts.store.catalog.get(volume);
    return record !== undefined && machineFiles.exists(seedMarker(dir, record));
  }

  async seed(
    volume: string,
    successor: StandbySuccessor,
    destination: string,
    signal: AbortSignal,
  ): Promise<void> {
    const { logger, staging, store } = this.#parts;
    if (!this.find(volume, successor)) return;
    const key = `seed-${randomUUID()}`;
    const link = async () => {
      const record = this.find(volume, successor);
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

  async #measure(name: string, signal: AbortSignal): Promise<void> {
    const { run, volumes } = this.#parts;
    const { bytes, files, changedAtMs } = await run(
      'summarize',
      { dir: volumes.inspectPlain(name).mountpoint },
      { signal },
    );
    await volumes.stamps.noteSize(name, { bytes, files });
    if (!volumes.isMounted(name)) await volumes.stamps.noteLastWrite(name, changedAtMs);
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
