import { existsSync } from 'node:fs';
import { onAbort } from '../../../../common/async/abort.ts';
import type { Clock } from '../../../../common/async/clock.ts';
import { deadline } from '../../../../common/async/deadline.ts';
import { UndoStack } from '../../../../common/async/undo.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import { formatDuration } from '../../../../common/formats/duration.ts';
import type { Logger } from '../../../../common/log/logger.ts';
import type { Runtime } from '../../../runtime/runtime.ts';
import { type Freezer, freezerOf, freezerState } from '../../../runtime/system/freezer.ts';
import type { Starter } from '../../container/starter.ts';
import type { ContainerEntry } from '../../state/container.ts';
import type { ContainerTable } from '../../state/table.ts';
import type { WriteGate } from '../../state/write-gate.ts';
import type { Journal } from './journal.ts';
import type { Watchdog } from './watchdog.ts';
import type { PauseEnd } from './watchdog-main.ts';

const GATE_TIMEOUT_MS = 60_000;

export interface PauseComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly runtime: Runtime;
  readonly table: ContainerTable;
  readonly starter: Starter;
  readonly writeGate: WriteGate;
  readonly journal: Journal;
}

export interface Writer {
  readonly entry: ContainerEntry;
  readonly cgroup: string;
  readonly freezer: Freezer;
  readonly isPaused: boolean;
}

export interface PauseOptions {
  readonly dirs: readonly string[];
  readonly limitMs: number;
  readonly watchdog: Watchdog;
  readonly signal: AbortSignal;
}

/**
 * Runs `action` while no container can write `dirs`, and resolves at the thaw. It freezes the cgroups
 * directly, so containerd, the containers' records and their tasks keep the state "running".
 */
export async function whilePaused(
  parts: PauseComponents,
  { dirs, limitMs, signal, watchdog }: PauseOptions,
  action: () => Promise<void>,
): Promise<PauseEnd> {
  const undo = new UndoStack(parts);
  try {
    undo.push(onAbort(signal, () => watchdog.stop()));
    undo.push(await closeGate(parts, dirs, signal));
    const writers = writersOf(parts, dirs);
    const running = writers.filter(({ isPaused }) => !isPaused);
    undo.push(await parts.journal.add({ cgroups: running.map(({ cgroup }) => cgroup) }));
    for (const { entry } of running) undo.push(entry.frozenTime.begin(parts.clock));
    const freezers = running.map(({ freezer }) => freezer);
    const paused = writers.filter(({ isPaused }) => isPaused).map(({ freezer }) => freezer);
    const end = await watchdog.pause({ freezers, paused, limitMs }, action);
    signal.throwIfAborted();
    return running.length > 0 ? end : { ...end, pausedMs: 0 };
  } finally {
    await undo.unwind();
  }
}

async function closeGate(
  { clock, writeGate }: PauseComponents,
  dirs: readonly string[],
  signal: AbortSignal,
): Promise<() => void> {
  const limit = deadline(clock, GATE_TIMEOUT_MS, signal);
  try {
    return await writeGate.close(dirs, limit.signal);
  } catch (error) {
    if (!limit.isOver) throw error;
    const message = `cannot pause the writers for a snapshot: a container start, exec or file copy did not end within ${formatDuration(GATE_TIMEOUT_MS)}`;
    throw new SwarmError('SWM_CONFLICT', message, { hint: 'Try again when it has ended.' });
  } finally {
    limit.cancel();
  }
}

/** The containers with a process that can write one of `dirs`. */
export function writersOf(
  { runtime, starter, table, writeGate }: PauseComponents,
  dirs: readonly string[],
): Writer[] {
  return table
    .all()
    .filter(({ active, record }) => active && writeGate.canWrite(record.mounts, dirs))
    .map((entry) => {
      const { name, state } = entry.record;
      const cgroup = starter.cgroupOf(entry.record);
      const freezer = freezerOf(cgroup, runtime.features.cgroupVersion);
      const found = freezerState(freezer);
      // Unlike a zombie, a live process has a root.
      if (found === 'gone' && existsSync(`/proc/${state.pid}/root`)) {
        const message = `cannot pause container ${name} for a snapshot: it has no freezer cgroup`;
        throw new SwarmError('SWM_FAILED_PRECONDITION', message, {
          hint: 'Enable the cgroup freezer on the node, or use an OCI runtime that supports it.',
        });
      }
      // The record alone does not tell: a paused container is thawed for its stop.
      return { entry, cgroup, freezer, isPaused: found === 'frozen' };
    });
}
