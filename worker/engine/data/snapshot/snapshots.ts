import { unlessAborted } from '../../../../common/async/abort.ts';
import { Mutex } from '../../../../common/async/semaphore.ts';
import type { Startable } from '../../../../common/async/startable.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import { errorCode } from '../../../../common/base/system-errors.ts';
import { heartbeat } from '../../../../common/data/backups/heartbeat.ts';
import type {
  JobOptions,
  SnapshotRequest,
  SnapshotResult,
  SnapshotSource,
  SnapshotVolume,
} from '../../../../common/data/backups/snapshot.ts';
import { thawCgroup } from '../../../runtime/system/cgroup.ts';
import { checkActive } from '../../volume/stamp-rules.ts';
import type { TreeSize } from '../transfer/tree-summary.ts';
import { lacksSpace } from './disk-space.ts';
import { type HookOptions, runAfter } from './hooks.ts';
import { Journal } from './journal.ts';
import {
  type SnapshotJob,
  type SnapshotPurpose,
  SnapshotStore,
  type SnapshotStoreComponents,
  temporaryKey,
} from './store.ts';
import { type TakeComponents, takeSnapshot } from './take.ts';

/** After these the copy is a valid start for the next attempt. Any other error may be the copy's fault. */
const HARMLESS_ERRORS = ['SWM_CONFLICT', 'SWM_FAILED_PRECONDITION'];

/** One for each thing that can give way, and some for collisions with other snapshots. */
const SPACE_ATTEMPTS = 10;

/** `dirOf` gives the parent of a volume's `_data`, which does not change until the action ends. */
export type SnapshotAction<T> = (
  result: SnapshotResult,
  dirOf: (volume: string) => string,
  signal: AbortSignal,
) => Promise<T>;

type Parts = TakeComponents & SnapshotStoreComponents;

/** Crash-consistent local copies of volumes. See docs/internals/data-operations.md#snapshots. */
export class VolumeSnapshots implements Startable {
  readonly #parts: Parts;
  readonly #store: SnapshotStore;
  /** Backups whose snapshots do not fit together run one at a time. */
  readonly #retryingBackup = new Mutex();
  /** By volume: the end of the hooks that are running. */
  readonly #hooks = new Map<string, Promise<unknown>>();

  constructor(components: Omit<Parts, 'journal'>, init: { dir: string; journalDir: string }) {
    this.#parts = { ...components, journal: new Journal({ dir: init.journalDir }) };
    this.#store = new SnapshotStore(components, init);
  }

  /** For a watchdog that died with the daemon. Adoption would take its containers for paused. */
  async thawLeftovers(): Promise<void> {
    for (const { after, cgroups = [], remove } of await this.#parts.journal.read()) {
      for (const cgroup of cgroups) await thawCgroup(cgroup);
      if (!after) await remove();
    }
  }

  /** After adoption: runs the `after` hooks that the previous daemon did not. */
  async start(): Promise<void> {
    const { journal, logger, table } = this.#parts;
    for (const { after, remove } of await journal.read()) {
      if (!after) continue;
      const names = table.byId(after.containerId)?.record.mounts.map(({ name }) => name) ?? [];
      const run = () => runAfter(this.#parts, after).finally(remove);
      this.#exclusively(names, new AbortController().signal, run).catch((err: unknown) =>
        logger.warn({ err }, 'failed to run the hook of an interrupted snapshot'),
      );
    }
    await this.#store.start();
  }

  stop(): Promise<void> {
    return this.#store.stop();
  }

  /** Takes a snapshot and runs `action` on it. A `standby` cancels a running one of the same volume. */
  async use<T>(
    request: SnapshotRequest,
    purpose: SnapshotPurpose,
    options: JobOptions,
    action: SnapshotAction<T>,
  ): Promise<T> {
    const store = this.#store;
    const names = request.volumes.map((source) => this.#inspect(source).name);
    const keys = names.map((name) => (purpose === 'standby' ? name : temporaryKey()));
    const dirOf = (volume: string): string => {
      const key = keys[names.indexOf(volume)];
      if (key === undefined) throw new Error(`volume ${volume} is not in the snapshot`);
      return store.pathOf(key);
    };
    // A hook can be silent for hours.
    const { onProgress: report, stop } = heartbeat(
      this.#parts.clock,
      'snapshot',
      options.onProgress,
    );
    const onProgress = monotonic(report);
    let result: SnapshotResult | undefined;
    const run = async (signal: AbortSignal): Promise<T> => {
      let isKept = purpose === 'standby';
      try {
        for (const name of names) await this.#requirePresent(name);
        for (const key of keys) await store.create(key);
        result = await this.#take(request, dirOf, { onProgress, purpose, signal });
        stop();
        return await action(result, dirOf, signal);
      } catch (error) {
        isKept &&= Boolean(result) || signal.aborted || HARMLESS_ERRORS.includes(errorCode(error));
        throw error;
      } finally {
        if (!isKept) await this.#remove(keys);
      }
    };
    const job = { purpose, volumes: names };
    const attempt = () => store.use(keys, options.signal, run, job);
    return this.#withSpace(job, options.signal, attempt, () => result !== undefined).finally(stop);
  }

  /** Cancels and removes the `standby` snapshots of `volumes`; by default, all snapshots. */
  async discard(volumes: readonly string[] = this.#store.keys()): Promise<void> {
    for (const volume of volumes) await this.#store.discard(volume);
  }

  /** Repeats `attempt` while the snapshot lacks disk space, and something can give way. */
  async #withSpace<T>(
    job: SnapshotJob,
    signal: AbortSignal,
    attempt: () => Promise<T>,
    isTaken: () => boolean,
  ): Promise<T> {
    let release: (() => void) | undefined;
    try {
      for (let count = 1; ; count++) {
        try {
          return await attempt();
        } catch (error) {
          if (isTaken() || !lacksSpace(error) || count === SPACE_ATTEMPTS) throw error;
          // The snapshot that it collided with may be gone already.
          const getsTurn = job.purpose === 'backup' && !release;
          if (getsTurn) release = await this.#retryingBackup.acquire(signal);
          if (!(await this.#store.makeSpace(job, signal)) && !getsTurn) throw error;
        }
      }
    } finally {
      release?.();
    }
  }

  async #take(
    request: SnapshotRequest,
    dirOf: (volume: string) => string,
    options: JobOptions & HookOptions,
  ): Promise<SnapshotResult> {
    const sources = request.volumes.map((source) => this.#inspect(source));
    const names = sources.map(({ name }) => name);
    const takenAtMs = this.#parts.clock.now();
    const { pausedMs, sizes } = await takeSnapshot(this.#parts, request, {
      ...options,
      dir: this.#store.dir,
      copies: sources.map(({ mountpoint, name }) => ({ source: mountpoint, staging: dirOf(name) })),
      exclusively: (action) =>
        request.hooks.length > 0 ? this.#exclusively(names, options.signal, action) : action(),
    });
    // Inspected again, because a restore, move or removal may have replaced the files.
    const volumes: SnapshotVolume[] = [];
    for (const [at, source] of request.volumes.entries()) {
      const { labels, name } = this.#inspect(source);
      const size = sizes[at] as TreeSize;
      const stamp = await this.#parts.volumes.stamps.countSnapshot(name, size, takenAtMs);
      volumes.push({ name, labels, stamp: stamp ?? this.#inspect(source).stamp, ...size });
    }
    return { id: request.id, pausedMs, volumes };
  }

  /** Under a running task, only this check reports a lost volume, which a promotion requires. */
  async #requirePresent(name: string): Promise<void> {
    if (await this.#parts.volumes.stamps.verify(name)) return;
    throw new SwarmError('SWM_FAILED_PRECONDITION', `volume ${name} is missing`, {
      hint: 'Mount its disk, promote its standby copy, or restore a backup.',
    });
  }

  #inspect({ dataId, generation, name }: SnapshotSource) {
    const volume = this.#parts.volumes.inspectPlain(name);
    const stamp = this.#parts.volumes.stamps.get(name);
    checkActive(name, stamp);
    if (stamp?.id === dataId && stamp.generation === generation) return { ...volume, stamp };
    const message = `volume ${name} on this node is not the copy that the managers expect`;
    throw new SwarmError('SWM_FAILED_PRECONDITION', message, {
      hint: 'It was restored or replaced meanwhile. Try again.',
    });
  }

  async #exclusively(
    volumes: readonly string[],
    signal: AbortSignal,
    action: () => Promise<void>,
  ): Promise<void> {
    const running = () => volumes.flatMap((name) => this.#hooks.get(name) ?? []);
    while (running().length > 0) await unlessAborted(Promise.allSettled(running()), signal);
    const ended = action().finally(() => {
      for (const name of volumes) this.#hooks.delete(name);
    });
    for (const name of volumes) this.#hooks.set(name, ended);
    await ended;
  }

  /** A failure here must not hide the outcome of the snapshot's action. */
  async #remove(keys: readonly string[]): Promise<void> {
    for (const key of keys) {
      await this.#store.remove(key).catch((err: unknown) => {
        this.#parts.logger.warn({ err }, 'failed to remove a volume snapshot');
      });
    }
  }
}

/** Each pass counts from 0. */
function monotonic(report: JobOptions['onProgress']): JobOptions['onProgress'] {
  let bytes = 0;
  return (progress) => {
    bytes = Math.min(Math.max(bytes, progress.bytes), progress.totalBytes);
    report({ ...progress, bytes });
  };
}
