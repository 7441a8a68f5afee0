import { isDeepStrictEqual } from 'node:util';
import { Semaphore } from '../../../common/async/semaphore.ts';
import { STANDBY_LIMITS } from '../../../common/limits/standby.ts';
import type { Node } from '../../../proto/gen/swarm/objects.ts';
import {
  type Attempt,
  CLUSTER,
  type Controller,
  type Key,
  keysFor,
} from '../../controller/controller.ts';
import { membersOf, protectionsAffectedBy } from '../../model/volumes/copies/snapshot-group.ts';
import { runningPromotion, standbyOf, updateStandby } from '../../model/volumes/copies/standby.ts';
import { hasReported } from '../../model/volumes/copies/standby-home.ts';
import { hasStamps } from '../../model/volumes/copy-state.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';
import { isFenceObsolete, liftFence } from '../holds/fence.ts';
import { isStatusCurrent, PROMOTION_KEPT_MS, refreshStatus } from './bookkeeping.ts';
import { cleanUp, leftoversOf } from './cleanup.ts';
import type { JobContext, StandbyComponents } from './components.ts';
import { isGroupLost } from './group.ts';
import { checkHome, survey, surveyKey, suspectHome, takeInventory } from './inventory.ts';
import type { VolumeMemory } from './memory.ts';
import { isStillWanted, nextSync, type Sync, type Wait } from './schedule.ts';
import { errorText, placementOf } from './status.ts';
import { runSync } from './sync.ts';

const CLEANUP_RETRY_MS = 60_000;
/** For a copy that a user gave up, since `stack down --volumes` waits for its removal. */
const RELEASED_RETRY_MS = 10_000;
/** How long a shrinking volume may hold back its standby copy. Less than the margin of the overdue alert. */
const DEFERRAL_MAX_MS = 50_000;

/** Has exclusive use of its volumes. */
interface Job {
  readonly volumes: readonly string[];
  readonly run: (context: JobContext) => Promise<unknown>;
  readonly isWanted: (tx: ReadTx) => boolean;
}

/**
 * Keeps standby copies. A volume's key runs its next job, which may cover its whole
 * group. A node's key takes that node's inventory.
 */
export class StandbyController implements Controller {
  readonly name = 'standby-copies';

  readonly backoff = { initialMs: 1_000, maxMs: 10_000 };
  readonly #components: StandbyComponents;
  readonly #syncing = new Semaphore(STANDBY_LIMITS.syncing.max);
  readonly #calling = new Semaphore(STANDBY_LIMITS.calls.max);
  readonly #memory = new Map<string, VolumeMemory>();
  /** By volume: its job, and the volume whose key runs it. */
  readonly #running = new Map<string, { readonly job: Job; readonly owner: string }>();

  constructor(components: StandbyComponents) {
    this.#components = components;
  }

  initialKeys(tx: ReadTx): Key[] {
    if (tx.count('protection') > 0) return [CLUSTER, ...keysFor('node', tx.all('node'))];
    // A restore fences tasks too.
    return keysFor(
      'node',
      [...tx.all('node')].filter(({ fencedTasks }) => fencedTasks),
    );
  }

  keysOf(change: StoreChange, tx: ReadTx): Key[] {
    if (change.kind === 'task') {
      const { nodeId } = change.object;
      return isFenceObsolete(tx, nodeId) ? [{ kind: 'node', id: nodeId }] : [];
    }
    if (change.kind !== 'protection' && tx.count('protection') === 0) return [];
    if (change.kind === 'node') {
      const old = change.type === 'update' ? change.old : undefined;
      if (old && isDeepStrictEqual(placementFacts(old), placementFacts(change.object))) return [];
      return [CLUSTER, { kind: 'node', id: change.object.id }];
    }
    // A volume that joins a group has no record yet.
    const volumes =
      change.kind === 'claim' || change.kind === 'protection'
        ? membersOf(tx, change.kind === 'claim' ? change.object.volume : change.object.id)
        : protectionsAffectedBy(change, tx);
    const known = volumes.filter((name) => tx.get('protection', name) || this.#memory.has(name));
    return keysFor(
      'protection',
      known.map((name) => this.#running.get(name)?.owner ?? name),
    );
  }

  isSuperseded({ kind, id }: Key): boolean {
    const running = kind === 'protection' ? this.#running.get(id) : undefined;
    return running?.owner === id && !this.#components.store.view(running.job.isWanted);
  }

  async reconcile({ kind, id }: Key, attempt: Attempt): Promise<void> {
    const { store } = this.#components;
    if (kind === 'protection') await this.#reconcileVolume(id, attempt);
    else if (kind === 'node') await this.#reconcileNode(id, attempt);
    else attempt.enqueue(store.view((tx) => keysFor('protection', tx.all('protection'))));
  }

  async #reconcileNode(nodeId: string, { signal }: Attempt): Promise<void> {
    const context = { ...this.#components, signal };
    if (context.store.view((tx) => isFenceObsolete(tx, nodeId)))
      await context.store.update((tx) => liftFence(tx, nodeId));
    const isNeeded = (tx: ReadTx) =>
      hasReported(tx, nodeId) &&
      hasStamps(tx, nodeId) &&
      [...tx.all('protection')].some(({ standby }) => standby);
    if (context.standbyCopier && context.store.view(isNeeded))
      await this.#calling.runAbortable(context.signal, () => takeInventory(context, nodeId));
  }

  async #reconcileVolume(volume: string, attempt: Attempt): Promise<void> {
    const { store } = this.#components;
    if (this.#running.has(volume)) return;
    const job = store.view((tx) => this.#nextJob(tx, volume, attempt));
    if (!job) return;
    if (job.volumes.some((name) => this.#running.has(name)))
      return attempt.wakeIn(this.backoff.initialMs);
    for (const name of job.volumes) this.#running.set(name, { job, owner: volume });
    try {
      await job.run({ ...this.#components, signal: attempt.signal });
      attempt.wakeIn(0);
    } finally {
      for (const name of job.volumes) this.#running.delete(name);
      attempt.enqueue(
        keysFor(
          'protection',
          job.volumes.filter((name) => name !== volume),
        ),
      );
    }
  }

  #nextJob(tx: ReadTx, volume: string, { wakeIn, enqueue }: Attempt): Job | undefined {
    const { store, clock } = this.#components;
    if (runningPromotion(tx.get('protection', volume))) return undefined;
    if (!isStatusCurrent(tx, volume, clock.now()))
      return single(volume, () =>
        store.update((write) => refreshStatus(write, volume, clock.now())),
      );
    const status = standbyOf(tx, volume);
    if (!status) return void this.#memory.delete(volume);
    if (status.promotion) wakeIn(PROMOTION_KEPT_MS);
    const suspect = suspectHome(tx, volume);
    if (suspect) return single(volume, (context) => checkHome(context, suspect));
    const job = this.#surveyJob(tx, volume, enqueue) ?? this.#cleanupJob(tx, volume, wakeIn);
    if (job) return job;
    const next = nextSync(tx, volume, this.#memoryOf(volume), clock);
    if (next.kind === 'sync') return this.#syncJob(volume, next);
    wakeIn(next.ms);
    return errorJob(tx, volume, next);
  }

  #surveyJob(tx: ReadTx, volume: string, enqueue: Attempt['enqueue']): Job | undefined {
    const memory = this.#memoryOf(volume);
    const key = isGroupLost(tx, volume) ? surveyKey(tx, volume) : undefined;
    if (key === undefined) memory.surveyed = undefined;
    if (key === memory.surveyed) return undefined;
    // The status may be newer than the nodes' inventories.
    if (!standbyOf(tx, volume)?.copy) enqueue(keysFor('node', tx.all('node')));
    const run = async (context: JobContext) => {
      await this.#calling.runAbortable(context.signal, () => survey(context, volume));
      memory.surveyed = key;
    };
    return { volumes: [volume], run, isWanted: (later) => surveyKey(later, volume) === key };
  }

  #cleanupJob(tx: ReadTx, volume: string, wakeIn: Attempt['wakeIn']): Job | undefined {
    const { clock } = this.#components;
    const memory = this.#memoryOf(volume);
    const leftovers = leftoversOf(tx, volume);
    if (leftovers.length === 0) return undefined;
    const isReleased = leftovers.some(({ nodeId }) => placementOf(tx, volume, nodeId)?.isReleased);
    const retryMs = isReleased ? RELEASED_RETRY_MS : CLEANUP_RETRY_MS;
    const waitMs = (memory.uncleanAt ?? -Infinity) + retryMs - clock.monotonic();
    if (waitMs > 0) return void wakeIn(waitMs);
    return single(volume, async (context) => {
      const isClean = await this.#calling.runAbortable(context.signal, () =>
        cleanUp(context, volume),
      );
      memory.uncleanAt = isClean ? undefined : clock.monotonic();
    });
  }

  #syncJob(volume: string, sync: Sync): Job {
    const { volumes } = sync.group;
    const run = async (context: JobContext) => {
      const now = () => context.clock.monotonic();
      const since = this.#memoryOf(volume).deferred?.since ?? now();
      const outcome = await this.#syncing.runAbortable(context.signal, () =>
        runSync(context, sync, now() - since < DEFERRAL_MAX_MS),
      );
      for (const name of volumes)
        this.#memoryOf(name).deferred = outcome === 'deferred' ? { since, at: now() } : undefined;
      for (const { failedAt } of volumes.map((name) => this.#memoryOf(name))) {
        if (outcome === 'target-unusable') failedAt.set(sync.toNodeId, context.clock.monotonic());
        if (outcome === 'updated') failedAt.delete(sync.toNodeId);
      }
    };
    return { volumes, run, isWanted: (tx) => isStillWanted(tx, volume, sync) };
  }

  #memoryOf(volume: string): VolumeMemory {
    const memory = this.#memory.get(volume) ?? { failedAt: new Map() };
    this.#memory.set(volume, memory);
    return memory;
  }
}

/** A job for one volume, which gives way to a promotion. */
function single(volume: string, run: Job['run']): Job {
  return {
    volumes: [volume],
    run,
    isWanted: (tx) => !runningPromotion(tx.get('protection', volume)),
  };
}

function errorJob(tx: ReadTx, volume: string, wait: Wait): Job | undefined {
  if (wait.error === undefined) return undefined;
  const change = { error: errorText(wait.error), hasNoNode: wait.hasNoNode ?? false };
  const status = standbyOf(tx, volume);
  if (status?.error === change.error && status.hasNoNode === change.hasNoNode) return undefined;
  return single(volume, ({ store }) =>
    store.update((write) => updateStandby(write, volume, change)),
  );
}

function placementFacts({ status, volumesUnreported, spec, description, role }: Node): unknown[] {
  return [status?.state, volumesUnreported, spec, description, role];
}
