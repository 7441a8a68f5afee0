import { PassThrough } from 'node:stream';
import type { Clock } from '../../../../common/async/clock.ts';
import { readJsonLines } from '../../../../common/async/json-lines.ts';
import { allOf } from '../../../../common/async/undo.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import {
  type JobOptions,
  PAUSE_EXCEEDED,
  type SnapshotRequest,
} from '../../../../common/data/backups/snapshot.ts';
import { formatDuration } from '../../../../common/formats/duration.ts';
import { interrupted } from '../transfer/frames.ts';
import { runOperation } from '../transfer/transfer-process.ts';
import type { TreeSize } from '../transfer/tree-summary.ts';
import type { CopyOptions, PassEvent, PassRequest } from './copy-operation.ts';
import { type HookComponents, type HookOptions, withHooks } from './hooks.ts';
import { type PauseComponents, whilePaused, writersOf } from './pause.ts';
import { Watchdog } from './watchdog.ts';
import type { PauseEnd } from './watchdog-main.ts';

const LIVE_PASSES_MAX = 5;
/** Little can change during a pass this short. */
const SHORT_PASS_MS = 500;

export type TakeComponents = HookComponents & PauseComponents;

export interface TakeOptions extends CopyOptions, HookOptions, JobOptions {
  /** Keeps the hooks of two snapshots of a volume from interleaving. */
  readonly exclusively: (action: () => Promise<void>) => Promise<void>;
}

/** Brings the copies to the state that their sources had at one instant. */
export async function takeSnapshot(
  parts: TakeComponents,
  request: SnapshotRequest,
  options: TakeOptions,
): Promise<{ pausedMs: number; sizes: TreeSize[] }> {
  const { clock } = parts;
  const { copies, dir, exclusively, signal } = options;
  const dirs = copies.map(({ source }) => source);
  const copier = new CopyProcess({ copies, dir }, options);
  const watchdog = new Watchdog(parts);
  let end: PauseEnd = { outcome: 'broken', pausedMs: 0 };
  let finalPassMs: Promise<number> | undefined;

  const livePass = () => {
    const cgroupDirs = writersOf(parts, dirs).map(({ freezer }) => freezer.dir);
    return timedPass(clock, copier, { isFinal: false, cgroupDirs });
  };
  const pause = async (convergedAt: number) => {
    const hasWaited = clock.monotonic() - convergedAt > SHORT_PASS_MS;
    if (hasWaited || request.hooks.length > 0) await converge(livePass);
    end = await whilePaused(
      parts,
      { dirs, limitMs: request.maxPauseMs, signal, watchdog },
      async () => {
        finalPassMs = timedPass(clock, copier, { isFinal: true, cgroupDirs: [] });
        await finalPassMs;
      },
    );
  };
  const passes = async () => {
    await watchdog.ready();
    await converge(livePass);
    const convergedAt = clock.monotonic();
    await exclusively(() => withHooks(parts, request, options, () => pause(convergedAt)));
  };
  // After a failure too: the copy is no snapshot then, but the next attempt starts from it.
  await allOf([() => passes().finally(() => watchdog.stop()), () => copier.finish()]);
  if (end.outcome === 'expired') throw pauseExpired(request, await finalPassMs);
  if (end.outcome === 'broken') {
    const message = 'the snapshot was discarded because a writer resumed during the pause';
    throw new SwarmError('SWM_CONFLICT', message, {
      hint: 'Try again. If it recurs, look for another program that thaws cgroups on the node.',
    });
  }
  return { pausedMs: end.pausedMs, sizes: await copier.finish() };
}

/** Repeats the pass while the writers run, as long as that shortens it. */
async function converge(pass: () => Promise<number>): Promise<void> {
  let previousMs = Number.POSITIVE_INFINITY;
  for (let count = 0; count < LIVE_PASSES_MAX; count++) {
    const ms = await pass();
    if (ms < SHORT_PASS_MS || ms > previousMs / 2) return;
    previousMs = ms;
  }
}

async function timedPass(clock: Clock, copier: CopyProcess, request: PassRequest): Promise<number> {
  const began = clock.monotonic();
  await copier.pass(request);
  return Math.ceil(clock.monotonic() - began);
}

function pauseExpired({ maxPauseMs }: SnapshotRequest, passMs: number | undefined): SwarmError {
  const cause =
    passMs === undefined
      ? 'a writer did not freeze in time'
      : `the final pass took ${formatDuration(passMs)}`;
  const message = `${PAUSE_EXCEEDED} of ${formatDuration(maxPauseMs)}, so the writers resumed and the snapshot was discarded: ${cause}`;
  return new SwarmError('SWM_FAILED_PRECONDITION', message, {
    hint: "Raise max_pause in the volume's x-snapshot (or --snapshot-max-pause), or keep the node's volumes on a filesystem with reflinks, such as XFS or btrfs.",
  });
}

/** One transfer process for all passes of a snapshot, so that the pause includes no start. */
class CopyProcess {
  readonly #requests = new PassThrough();
  readonly #events: AsyncGenerator<PassEvent>;
  readonly #result: Promise<TreeSize[]>;
  readonly #onProgress: JobOptions['onProgress'];

  constructor(options: CopyOptions, { onProgress, signal }: JobOptions) {
    const output = new PassThrough();
    const write = async (chunk: Buffer) => void output.write(chunk);
    this.#onProgress = onProgress;
    this.#events = readJsonLines<PassEvent>(output);
    this.#result = runOperation('snapshot', options, { input: this.#requests, signal, write });
    void this.#result.catch(() => undefined).then(() => output.end());
  }

  async pass(request: PassRequest): Promise<void> {
    this.#requests.write(`${JSON.stringify(request)}\n`);
    for (let next = await this.#events.next(); !next.done; next = await this.#events.next()) {
      const { bytes, isDone, totalBytes } = next.value;
      this.#onProgress({ step: 'snapshot', bytes, totalBytes });
      if (isDone) return;
    }
    await this.#result;
    throw interrupted();
  }

  /** Lets a running pass end, and completes the copies. The process is gone when this settles. */
  finish(): Promise<TreeSize[]> {
    this.#requests.end();
    return this.#result;
  }
}
