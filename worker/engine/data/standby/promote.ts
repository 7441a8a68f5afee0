import { rm } from 'node:fs/promises';
import { SwarmError } from '../../../../common/base/errors.ts';
import { keptName } from '../../../../common/data/backups/kept-name.ts';
import { VolumeStamp_State as State } from '../../../../proto/gen/swarm/volumes.ts';
import type { StagedCopy } from '../install.ts';
import { hasFiles, install, whileAllUnused } from '../install.ts';
import { writeProvenance } from '../transfer/provenance.ts';
import { indexPath } from '../transfer/staged-index.ts';
import type { StandbyRecord } from './catalog.ts';
import { isPromoted, type StandbyStore, type StandbyStoreComponents, transferOf } from './store.ts';

export interface PromoteRequest {
  readonly volumes: readonly string[];
  readonly snapshotId: string;
  readonly generations: Readonly<Record<string, number>>;
}

export interface PromoteComponents extends StandbyStoreComponents {
  readonly store: StandbyStore;
}

/** Within `store.exclusive`. Returns the volumes that keep what was in the way. */
export async function promote(
  components: PromoteComponents,
  request: PromoteRequest,
  signal: AbortSignal,
): Promise<string[]> {
  const { store, volumes } = components;
  const { snapshotId } = request;
  await completePromotions(components, request.volumes);
  const records: StandbyRecord[] = [];
  for (const name of new Set(request.volumes)) {
    if (volumes.has(name) && (await isPromoted(volumes.directoryOf(name), snapshotId))) continue;
    const record = store.catalog.get(name);
    if (record?.snapshotId !== snapshotId) {
      const message = `this node has no standby copy of volume ${name} from snapshot ${snapshotId}`;
      throw new SwarmError('SWM_FAILED_PRECONDITION', message, {
        hint: 'A newer one may have replaced it. Try again.',
      });
    }
    await store.replay(record, signal);
    records.push({ ...record, promotedAs: request.generations[name] });
  }
  await whileAllUnused(volumes, records, async () => {
    for (const record of records) await checkPromotable(components, record);
    for (const { dir, labels } of records) {
      await writeProvenance(store.pathOf(dir), { labels, transfers: [transferOf(snapshotId)] });
    }
    if (records.length > 0) await store.catalog.commit(records, signal);
    await installAll(components, records);
  });
  const kept: string[] = [];
  for (const name of request.volumes.map((one) => keptName(one, snapshotId))) {
    if (await hasFiles(volumes, name)) kept.push(name);
  }
  return kept;
}

/** Within `store.exclusive`: completes the committed promotions that a crash or an error interrupted. */
export async function completePromotions(
  components: PromoteComponents,
  names: readonly string[],
): Promise<void> {
  const { store, volumes } = components;
  const records: StandbyRecord[] = [];
  for (const name of new Set(names)) {
    const record = store.catalog.get(name);
    if (record?.promotedAs === undefined) continue;
    if (await store.isInstalled(record)) await store.drop(name, { kind: 'promoted' });
    else records.push(record);
  }
  await whileAllUnused(volumes, records, () => installAll(components, records));
}

async function checkPromotable(
  { store, volumes }: PromoteComponents,
  record: StandbyRecord,
): Promise<void> {
  const { name, promotedAs = 0, stamp } = record;
  if (volumes.has(name)) volumes.inspectPlain(name);
  const own = volumes.stamps.get(name);
  if (own && own.state !== State.MOVED && (await store.sharesFiles(record))) {
    const message = `a move has brought a newer copy of volume ${name} to this node`;
    throw new SwarmError('SWM_CONFLICT', message, {
      hint: `Wait for the move to end, or use that copy with "swarmctl volume adopt NODE/${name}".`,
    });
  }
  if (promotedAs > Math.max(stamp.generation, own?.id === stamp.id ? own.generation : 0)) return;
  throw new SwarmError('SWM_CONFLICT', `this node has a newer generation of volume ${name}`);
}

async function installAll(
  { logger, store, volumes }: PromoteComponents,
  records: readonly StandbyRecord[],
): Promise<void> {
  const copies: StagedCopy[] = [];
  for (const record of records) {
    const { labels, name, promotedAs: generation = 0, snapshotId, stamp } = record;
    const dir = store.pathOf(record.dir);
    const source = {
      kind: 'standby',
      stamp,
      generation,
      sharesFiles: await store.sharesFiles(record),
    } as const;
    await rm(indexPath(dir), { force: true });
    copies.push({ name, dir, labels, source, keptAs: keptName(name, snapshotId) });
  }
  await install(volumes, copies);
  for (const { name, promotedAs } of records) {
    logger.info({ volume: name, generation: promotedAs }, 'promoted a standby copy');
    await store.drop(name, { kind: 'promoted' });
  }
}
