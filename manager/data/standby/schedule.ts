// Decides whether a group's standby copy is to be updated now, and where.

import { isDeepStrictEqual } from 'node:util';
import { backoffMs } from '../../../common/async/backoff.ts';
import type { Clock } from '../../../common/async/clock.ts';
import type { SnapshotRequest } from '../../../common/data/backups/snapshot.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { isDown } from '../../model/nodes/nodes.ts';
import {
  type SnapshotGroup,
  snapshotGroup,
  snapshotPlan,
} from '../../model/volumes/copies/snapshot-group.ts';
import { runningPromotion, standbyOf } from '../../model/volumes/copies/standby.ts';
import { hasReported, homeOf } from '../../model/volumes/copies/standby-home.ts';
import { isActive } from '../../model/volumes/moves.ts';
import type { ReadTx } from '../../store/types.ts';
import { intervalOf, isGroupLost } from './group.ts';
import type { VolumeMemory } from './memory.ts';
import { takenAtMs } from './status.ts';
import { chooseTarget, currentNodes, unfitness } from './target.ts';

/** Each attempt may pause the writers. */
const RETRY = { initialMs: 2_000, maxMs: 15 * 60_000 };
/** A node gets three intervals to return, within these bounds, since a new copy costs a full transfer. */
const GRACE_MS = { min: 30_000, max: 10 * 60_000 };
/** After an update that was deferred because the volume is shrinking. */
const DEFERRED_MS = 5_000;
const AVOID_MS = 6 * 3_600_000;
/** Eligibility also depends on the nodes' tasks, which the controller does not watch. */
const RECHECK_MS = 15_000;

interface Source {
  readonly kind: 'source';
  readonly group: SnapshotGroup;
  readonly request: Omit<SnapshotRequest, 'id'>;
}

export interface Sync extends Omit<Source, 'kind'> {
  readonly kind: 'sync';
  readonly toNodeId: string;
}

export interface Wait {
  readonly kind: 'wait';
  readonly ms: number;
  /** For the user, if the wait is no routine. */
  readonly error?: string | undefined;
  readonly hasNoNode?: boolean;
}

export function nextSync(
  tx: ReadTx,
  volume: string,
  memory: VolumeMemory,
  clock: Clock,
): Sync | Wait {
  const source = sourceOf(tx, volume);
  if (source.kind === 'wait') return source;
  const { group, request } = source;
  const everyMs = intervalOf(tx, group.volumes);
  const target = targetOf(tx, group, everyMs, memory, clock.monotonic());
  if (typeof target !== 'string') return target;
  if (!hasReported(tx, target)) return { kind: 'wait', ms: RECHECK_MS };
  const deferredMs =
    (memory.deferred?.at ?? -Infinity) + Math.min(everyMs, DEFERRED_MS) - clock.monotonic();
  const ms = Math.max(dueIn(tx, source, target, everyMs, clock.now()), deferredMs);
  if (ms <= 0) return { kind: 'sync', group, request, toNodeId: target };
  return { kind: 'wait', ms: memory.unfitSince === undefined ? ms : Math.min(ms, RECHECK_MS) };
}

/** False once a move, a restore, a promotion or the loss of either node has overtaken the update. */
export function isStillWanted(tx: ReadTx, volume: string, sync: Sync): boolean {
  const source = sourceOf(tx, volume);
  return (
    source.kind === 'source' &&
    source.group.nodeId === sync.group.nodeId &&
    isDeepStrictEqual(source.request.volumes, sync.request.volumes) &&
    !isDown(tx.get('node', sync.toNodeId))
  );
}

function sourceOf(tx: ReadTx, volume: string): Source | Wait {
  const wait = (error?: string): Wait => ({ kind: 'wait', ms: Infinity, error });
  const group = snapshotGroup(tx, volume);
  const members = group?.volumes ?? [volume];
  if (intervalOf(tx, members) === 0) return wait();
  if (isGroupLost(tx, volume)) return { kind: 'wait', ms: RECHECK_MS };
  for (const name of members) {
    const home = homeOf(tx, name);
    if (home.state !== 'healthy') return wait(home.state === 'unknown' ? home.problem : undefined);
    const isBusy =
      home.claim.desiredStamp ||
      tx.get('hold', home.claim.id) ||
      tx.find('move', { volume: name }).some(isActive) ||
      runningPromotion(tx.get('protection', name));
    if (isBusy) return wait();
  }
  const plan = snapshotPlan(tx, volume, 'standby');
  if ('obstacle' in plan) return wait(plan.hasData ? plan.obstacle : undefined);
  return group ? { kind: 'source', group, request: plan.request } : wait();
}

function targetOf(
  tx: ReadTx,
  group: SnapshotGroup,
  everyMs: number,
  memory: VolumeMemory,
  now: number,
): string | Wait {
  for (const [id, at] of memory.failedAt) if (now - at > AVOID_MS) memory.failedAt.delete(id);
  const [current] = currentNodes(tx, group);
  if (current && !memory.failedAt.has(current) && unfitness(tx, group, current)) {
    memory.unfitSince ??= now;
    const hasCopy = group.volumes.some((name) => standbyOf(tx, name)?.copy?.nodeId === current);
    const graceMs = Math.min(Math.max(hasCopy ? 3 * everyMs : 0, GRACE_MS.min), GRACE_MS.max);
    const ms = memory.unfitSince + graceMs - now;
    if (ms > 0 && !isDown(tx.get('node', current))) return current;
    if (ms > 0) return { kind: 'wait', ms, error: `node ${nodeName(tx, current)} is down` };
  } else memory.unfitSince = undefined;
  const target = chooseTarget(tx, group, memory.failedAt);
  if ('nodeId' in target) return target.nodeId;
  return { kind: 'wait', ms: RECHECK_MS, error: target.problem, hasNoNode: true };
}

function dueIn(
  tx: ReadTx,
  { request }: Source,
  nodeId: string,
  everyMs: number,
  now: number,
): number {
  // A time far ahead comes from a leader with a wrong clock, and must not suspend the updates.
  const remaining = (since: number, ms: number) => (since - now > ms ? 0 : since + ms - now);
  const all = request.volumes.map((source) => ({ source, ...standbyOf(tx, source.name) }));
  const { failedAt, failures = 0 } = all.find((one) => one.failedAt) ?? {};
  if (failedAt) return remaining(failedAt.getTime(), Math.min(everyMs, backoffMs(RETRY, failures)));
  const first = all[0]?.copy;
  const isCurrent = all.every(
    ({ source, copy, error }) =>
      !error &&
      copy?.nodeId === nodeId &&
      copy.snapshotId === first?.snapshotId &&
      copy.dataId === source.dataId &&
      copy.generation === source.generation,
  );
  return isCurrent ? remaining(takenAtMs(first), everyMs) : 0;
}
