import { rm } from 'node:fs/promises';
import { keptName } from '../../../../common/backups/kept-name.ts';
import { SwarmError } from '../../../../common/errors.ts';
import { VolumeStamp_State as State } from '../../../../proto/gen/swarm/volumes.ts';
import { hasFiles, keepData } from '../../volume/keep-data.ts';
import { readLineage, writeLineage } from '../transfer/lineage.ts';
import { indexPath } from '../transfer/staged-index.ts';
import type { StandbyRecord } from './catalog.ts';
import { isRedundant } from './rules.ts';
import type { StandbyStore, StandbyStoreComponents } from './store.ts';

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
  await whileUnused(components, records, async () => {
    for (const record of records) await checkPromotable(components, record);
    for (const { dir, labels } of records) {
      await writeLineage(store.pathOf(dir), { labels, transfers: [transferOf(snapshotId)] });
    }
    if (records.length > 0) await store.catalog.commit(records, signal);
    for (const record of records) await install(components, record);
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
  const { store } = components;
  for (const name of names) {
    const record = store.catalog.get(name);
    if (record?.promotedAs === undefined) continue;
    // After the swap, the record's directory is the replaced volume's.
    if (!(await isPromoted(store.pathOf(record.dir), record.snapshotId))) await store.drop(name);
    else await whileUnused(components, [record], () => install(components, record));
  }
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

async function install(
  { logger, store, volumes }: PromoteComponents,
  record: StandbyRecord,
): Promise<void> {
  const { dir, labels, name, promotedAs = 0, snapshotId, stamp } = record;
  // A volume that shares files was discarded by its move, and could not be kept apart.
  const isObsolete =
    isRedundant(volumes.stamps.get(name), stamp) || (await store.sharesFiles(record));
  await rm(indexPath(store.pathOf(dir)), { force: true });
  const swap = await volumes.prepareSwap(name, store.pathOf(dir), labels);
  if (!isObsolete) await keepData(volumes, name, keptName(name, snapshotId));
  await volumes.stamps.promote(name, stamp, promotedAs, swap);
  logger.info({ volume: name, generation: promotedAs }, 'promoted a standby copy');
  await store.drop(name);
}

function whileUnused(
  components: PromoteComponents,
  [first, ...rest]: readonly StandbyRecord[],
  action: () => Promise<void>,
): Promise<void> {
  if (!first) return action();
  return components.volumes.whileUnused(first.name, () => whileUnused(components, rest, action));
}

const transferOf = (snapshotId: string): string => `promote-${snapshotId}`;

async function isPromoted(dir: string, snapshotId: string): Promise<boolean> {
  return (await readLineage(dir)).transfers.at(-1) === transferOf(snapshotId);
}
