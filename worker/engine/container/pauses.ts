import type { Clock } from '../../../common/async/clock.ts';
import { endsWithin } from '../../../common/async/deadline.ts';
import { SwarmError } from '../../../common/base/errors.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import { thawCgroup } from '../../runtime/system/cgroup.ts';
import type { EventBus } from '../events.ts';
import type { ContainerEntry } from '../state/container.ts';
import type { ContainerTable } from '../state/table.ts';
import type { WriteGate } from '../state/write-gate.ts';
import type { HealthChecks } from './health/health.ts';
import type { Starter } from './starter.ts';

/** Thawing goes through the shim to keep its state right, but a stop does not wait long for it. */
const THAW_TIMEOUT_MS = 2_000;

export interface PausesComponents {
  readonly clock: Clock;
  readonly runtime: Runtime;
  readonly table: ContainerTable;
  readonly starter: Starter;
  readonly health: HealthChecks;
  readonly events: EventBus;
  readonly writeGate: WriteGate;
}

/**
 * Freezes and thaws containers. A hung shim does not hold the container's lock, which a stop needs.
 * If the shim completes the call later, the result is recorded then.
 */
export class Pauses {
  readonly #parts: PausesComponents;

  constructor(components: PausesComponents) {
    this.#parts = components;
  }

  async pause(entry: ContainerEntry): Promise<void> {
    const { tasks } = this.#parts.runtime;
    await this.#exclusive(entry, async () => {
      const { status } = entry.record.state;
      if (status === 'paused') throw conflict(entry, 'is already paused');
      if (status !== 'running') throw conflict(entry, 'is not running');
      await entry.execStarts.run(() => this.#change(entry, tasks.pause(entry.id), 'paused'));
    });
  }

  async unpause(entry: ContainerEntry): Promise<void> {
    await this.#exclusive(entry, async () => {
      if (entry.record.state.status !== 'paused') throw conflict(entry, 'is not paused');
      await this.#change(entry, this.#parts.runtime.tasks.resume(entry.id), 'running');
    });
  }

  /** Thaws a possibly paused container so that it can receive its stop signal. */
  async thaw(entry: ContainerEntry): Promise<void> {
    if (entry.record.state.status !== 'paused') return;
    const { clock, runtime, starter, writeGate } = this.#parts;
    await writeGate.run(entry.record.mounts, async () => {
      const resumed = runtime.tasks.resume(entry.id);
      if (await endsWithin(clock, THAW_TIMEOUT_MS, resumed).catch(() => false)) return;
      await thawCgroup(starter.cgroupOf(entry.record));
    });
  }

  #exclusive(entry: ContainerEntry, action: () => Promise<void>): Promise<void> {
    return entry.lock.run(() => this.#parts.writeGate.run(entry.record.mounts, action));
  }

  #change(entry: ContainerEntry, answer: Promise<void>, status: 'paused' | 'running') {
    const { events, health, runtime, table } = this.#parts;
    const { run } = entry;
    const recorded = answer.then(async () => {
      if (entry.run !== run) throw conflict(entry, 'is not running');
      await table.updateState(entry, { status });
      if (status === 'paused') health.stop(entry);
      else health.start(entry);
      events.container(status === 'paused' ? 'pause' : 'unpause', entry.record);
    });
    return runtime.tasks.soon(entry.id, recorded);
  }
}

function conflict({ id }: ContainerEntry, how: string): SwarmError {
  return new SwarmError('SWM_CONFLICT', `container ${id} ${how}`);
}
