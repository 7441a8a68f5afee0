// Says for each writable mount of a stack where its data is, and what a rollout does with it.

import { type DataOutcome, RESEEDED_NOTE } from '../../../common/api/stacks/stack.ts';
import type { Steps } from '../../../common/async/time-slices.ts';
import { seedsFiles } from '../../../common/data/volume-policy.ts';
import { bindName, isBindName } from '../../../common/data/volume-stamp.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import type { Service, VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { type Mount, Mount_MountType as Type } from '../../../proto/gen/swarm/specs.ts';
import type { ReplacedData, StackData } from '../../../proto/gen/swarm/stacks.ts';
import { isActive, isInvalid } from '../../model/nodes/nodes.ts';
import { changesTasks } from '../../model/services/dirty.ts';
import { hasClients, replicasOf } from '../../model/specs/modes.ts';
import { mountsIn } from '../../model/specs/specs.ts';
import { areRemote, copyState } from '../../model/volumes/copy-state.ts';
import {
  dataName,
  forbidsOverlap,
  isOnNodeDisk,
  type LocalVolume,
  type SlotTask,
  serviceVolumes,
} from '../../model/volumes/local-volumes.ts';
import { type LocatedVolume, mayRunAt } from '../../model/volumes/locate-volume.ts';
import { manyWritersRemedy } from '../../model/volumes/many-writers.ts';
import type { ReadTx } from '../../store/types.ts';
import type { PlanContext } from '../plan-context.ts';
import { checkPlacement } from './data-problems.ts';
import {
  localCopies,
  mountedData,
  nodeNames,
  type Survey,
  type SurveyedService,
  type SurveyedSlot,
  surveyData,
} from './data-survey.ts';
import { formerStackWarnings } from './former-stack.ts';
import { replacedData } from './replaced-data.ts';

export interface DataPlan {
  readonly data: readonly StackData[];
  readonly replaced: readonly ReplacedData[];
  readonly warnings: readonly string[];
}

interface DataRequest {
  /** The services that stay although the file no longer has them. */
  readonly orphans?: ReadonlySet<string>;
  readonly isAdmin?: boolean;
}

/** What happens to one mount of one slot. */
interface Forecast {
  readonly outcome: DataOutcome;
  readonly copies?: readonly VolumeClaim[];
  readonly note?: string;
}

type MountForecast = Forecast & Pick<StackData, 'source' | 'target'>;

/** `draft` has the rollout's writes. Throws if they leave a service without a node for its data. */
export function* planData(
  { tx, stack, hasVolumeRecords }: PlanContext,
  draft: ReadTx,
  { orphans = new Set(), isAdmin = false }: DataRequest = {},
): Steps<DataPlan> {
  if (!hasVolumeRecords) return { data: [], replaced: [], warnings: [] };
  const before = yield* surveyData(tx, stack);
  const after = draft === tx ? before : yield* surveyData(draft, stack);
  const { max } = CLUSTER_LIMITS.plannedMounts;
  const replaced = draft === tx ? [] : yield* replacedData(before, after, orphans);
  const warnings = [
    ...replaced.map(({ message }) => message),
    ...(yield* checkPlacement(before, after)),
  ].slice(0, max);
  if (before.services.length === 0)
    warnings.push(...(yield* formerStackWarnings(stack, after, isAdmin)));
  const data = yield* unmountedRows(before, after);
  for (const service of after.services)
    data.push(...(yield* serviceRows(draft, service, tx.get('service', service.service.id))));
  if (data.length > max) warnings.push(`the plan lists only ${max} of ${data.length} mounts`);
  return { data: data.slice(0, max), replaced, warnings };
}

/** One row for the slots of a mount that have the same outcome. */
function* serviceRows(
  tx: ReadTx,
  { name, service, slots }: SurveyedService,
  stored: Service | undefined,
): Steps<StackData[]> {
  const rows = new Map<
    string,
    { first: MountForecast; numbers: number[]; byNode: Map<string, VolumeClaim> }
  >();
  const notes = new Map(
    serviceVolumes(service).map((volume) => [volume.name, writerNote(service, stored, volume)]),
  );
  for (const slot of slots) {
    // Several containers of a task may have the same target.
    const seen = new Map<string, number>();
    for (const forecast of slotForecasts(tx, slot, notes)) {
      const nth = (seen.get(forecast.target) ?? 0) + 1;
      seen.set(forecast.target, nth);
      const key = `${nth} ${forecast.outcome} ${forecast.target} ${forecast.note}`;
      const row = rows.get(key) ?? { first: forecast, numbers: [] as number[], byNode: new Map() };
      rows.set(key, row);
      row.numbers.push(slot.task.slot);
      for (const copy of forecast.copies ?? []) row.byNode.set(copy.nodeId, copy);
    }
    yield;
  }
  return Array.from(
    rows.values(),
    ({ first: { source, target, outcome, note = '' }, numbers, byNode }) => ({
      service: name,
      source,
      target,
      outcome,
      note,
      slots: numbers.length < slots.length ? numbers : [],
      ...placeOf(tx, [...byNode.values()]),
    }),
  );
}

function* slotForecasts(
  tx: ReadTx,
  { task, volumes }: SurveyedSlot,
  notes: ReadonlyMap<string, string | undefined>,
): Iterable<MountForecast> {
  const noted = (forecast: Forecast, name = ''): Forecast => {
    const note = forecast.outcome === 'remote' ? undefined : notes.get(name);
    return note
      ? { ...forecast, note: [forecast.note, note].filter(Boolean).join('; ') }
      : forecast;
  };
  for (const mount of mountsIn(task.spec)) {
    const { source, target, type, readonly } = mount;
    if (readonly || (type === Type.BIND && isBindName(source) && !bindName(source))) continue;
    if (volumes.some(({ volume }) => volume.mount === mount)) continue;
    const name = dataName(mount, task);
    const located = volumes.find(({ volume }) => volume.name === name);
    const forecast = located
      ? locatedForecast(tx, task, located)
      : untrackedForecast(tx, mount, name);
    const isSeeded = seedsFiles(mount.volumeOptions);
    yield { source, target, ...noted(isSeeded ? seeded(forecast) : forecast, name) };
  }
  for (const located of volumes) {
    const { name, target } = located.volume;
    if (target) yield { source: '', target, ...noted(locatedForecast(tx, task, located), name) };
  }
}

function locatedForecast(
  tx: ReadTx,
  task: SlotTask,
  { volume, location }: LocatedVolume,
): Forecast {
  const { kind, copies } = location;
  if (kind === 'blocked') return { outcome: 'blocked', copies, note: location.reason.text };
  if (areRemote(copies)) return { outcome: 'remote' };
  if (volume.isPerNode && (volume.policy === 'prefer' || kind === 'new'))
    return { outcome: 'per-node', copies: kind === 'new' ? [] : copies };
  const homes = (kind === 'new' ? [] : copies)
    .filter((copy) => copyState(copy) === 'current' && mayRunAt(tx, task, copy))
    .flatMap(({ nodeId }) => tx.get('node', nodeId) ?? []);
  if (homes.some(isActive)) return { outcome: 'kept', copies };
  if (kind === 'at')
    return { outcome: 'kept', copies, note: 'a new task waits until it can run there' };
  if (!homes.every(isInvalid))
    return {
      outcome: 'kept',
      copies,
      note: 'that node is not active, so a new task starts without the data',
    };
  const outcome = isBindName(volume.name) ? 'host' : 'created';
  const [elsewhere] = nodeNames(tx, copies);
  return elsewhere ? { outcome, note: `separate from the copy on ${elsewhere}` } : { outcome };
}

/** For a mount that ties its task to no node. */
function untrackedForecast(tx: ReadTx, mount: Mount, name: string | undefined): Forecast {
  const { source, volumeOptions } = mount;
  if (volumeOptions?.driverConfig?.options['type'] === 'tmpfs') return { outcome: 'temporary' };
  if (!isOnNodeDisk(mount)) return { outcome: 'remote' };
  if (source === '' || /\.Task\.(ID|Name)/.test(source)) return { outcome: 'temporary' };
  if (name === undefined) return { outcome: 'per-node' };
  if (areRemote(tx.find('claim', { volume: name }))) return { outcome: 'remote' };
  return { outcome: 'per-node', copies: localCopies(tx, name) };
}

function seeded(forecast: Forecast): Forecast {
  if (forecast.outcome === 'created') return { ...forecast, outcome: 'seeded' };
  return { note: RESEEDED_NOTE, ...forecast };
}

function* unmountedRows(before: Survey, after: Survey): Steps<StackData[]> {
  const mounted = yield* mountedData(after);
  const rows: StackData[] = [];
  for (const [source, service] of yield* mountedData(before)) {
    const copies = mounted.has(source) ? [] : localCopies(after.tx, source);
    const row = { service, source, target: '', outcome: 'unmounted', note: '', slots: [] };
    if (copies.length > 0) rows.push({ ...row, ...placeOf(after.tx, copies) });
    yield;
  }
  return rows;
}

function placeOf(
  tx: ReadTx,
  copies: readonly VolumeClaim[],
): Pick<StackData, 'nodes' | 'nodeCount'> {
  return {
    nodes: nodeNames(tx, copies).slice(0, CLUSTER_LIMITS.plannedNodes.max),
    nodeCount: copies.length,
  };
}

// What a plan says about the writers of a mount. Only for news, since every deploy prints its plan.

/** `stored` is the service before the deploy. */
function writerNote(
  service: Service,
  stored: Service | undefined,
  volume: LocalVolume,
): string | undefined {
  if (volume.hasManyWriters) {
    const wasMany = (stored ? serviceVolumes(stored) : []).some(
      ({ name, hasManyWriters }) => name === volume.name && hasManyWriters,
    );
    return wasMany ? undefined : 'x-writers: many, so all tasks run on its node and may write it';
  }
  const { spec } = service;
  if (!hasClients(spec)) return undefined;
  const [replicas = 0, before = 0] = [replicasOf(spec), replicasOf(stored?.spec)];
  const remedy = manyWritersRemedy(service, volume);
  if (replicas > 1) {
    return volume.isPerNode && volume.isWritable && before <= 1
      ? `replicas on different nodes do not see each other's files. ${remedy}`
      : undefined;
  }
  return forbidsOverlap(volume) && changesTasks(stored?.spec, spec)
    ? `it has one writer, so updates stop the old task first, and requests fail meanwhile. ${remedy}`
    : undefined;
}
