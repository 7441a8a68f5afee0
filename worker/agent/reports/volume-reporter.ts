import { waitFor } from '../../../common/async/abort.ts';
import type { Clock } from '../../../common/async/clock.ts';
import { deadline, endsWithin } from '../../../common/async/deadline.ts';
import { TimeSlices } from '../../../common/async/time-slices.ts';
import { Trigger } from '../../../common/async/trigger.ts';
import { errorMessage, isSwarmError } from '../../../common/base/errors.ts';
import { inventoryDigest } from '../../../common/data/volume-stamp.ts';
import { VOLUME_RECORD_LIMITS } from '../../../common/limits/volume-records.ts';
import type { Logger } from '../../../common/log/logger.ts';
import {
  AssignmentChange_AssignmentAction as Action,
  type AssignmentsMessage,
  type ReportVolumesRequest,
  AssignmentsMessage_Type as Type,
} from '../../../proto/gen/swarm/dispatcher.ts';
import type { StampChange } from '../../../proto/gen/swarm/volumes.ts';
import type { EngineApi } from '../../engine/types.ts';
import type { ManagerConnection } from '../session/connection.ts';

const RETRY_MS = 2_000;
const RECHECK_MS = 5_000;
const FLUSH_TIMEOUT_MS = 2_000;

type Connection = Pick<ManagerConnection, 'reportVolumes' | 'removedVolumes'>;

export interface VolumeReporterComponents {
  readonly engine: Pick<EngineApi, 'volumes'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Reports the node's stamps to the leader, and applies the leader's changes to them. Removals are
 * queued in memory: if one is lost, the volume counts as missing, which is the safe direction.
 */
export class VolumeReporter {
  readonly #components: VolumeReporterComponents;
  readonly #changed = new Set<string>();
  readonly #removed = new Set<string>();
  /** Changes that could not be written. The leader sends each only once per session. */
  readonly #unapplied = new Map<string, StampChange>();
  readonly #waiters = new Set<() => void>();
  readonly #wake = new Trigger();
  #fullReport: 'none' | 'due' | 'begun' = 'none';
  #hasSession = false;
  #isSending = false;
  #unsubscribe = () => {};

  constructor(components: VolumeReporterComponents) {
    this.#components = components;
  }

  get #stamps() {
    return this.#components.engine.volumes.stamps;
  }

  /** Hashes each stamp ahead, so that `digest` finds it cached and does not block. */
  async start(): Promise<void> {
    this.#unsubscribe = this.#stamps.onChange((name, isRemoved) => {
      inventoryDigest([{ name, stamp: this.#stamps.reported(name) }]);
      if (isRemoved) this.#changed.delete(name);
      const pending = isRemoved ? this.#removed : this.#changed;
      if (pending.size < VOLUME_RECORD_LIMITS.perNode.max) pending.add(name);
      this.#wake.fire();
    });
    const slices = new TimeSlices(this.#components, 'hash volume stamps');
    for (const volume of this.#stamps.inventory()) {
      inventoryDigest([volume]);
      if (slices.isUsedUp) await slices.next();
    }
  }

  stop(): void {
    this.#unsubscribe();
  }

  digest(): string {
    return inventoryDigest(this.#stamps.inventory());
  }

  /** Never rejects: a full disk must not hold up the message's tasks. */
  async apply({ changes, type }: AssignmentsMessage): Promise<void> {
    if (type === Type.COMPLETE) this.#unapplied.clear();
    for (const { action, assignment } of changes) {
      if (assignment?.item?.$case !== 'stamp') continue;
      const change = assignment.item.stamp;
      this.#unapplied.delete(change.name);
      if (action === Action.REMOVE) continue;
      await this.#stamps.change(change).catch((error) => {
        this.#components.logger.warn(
          { volume: change.name, err: errorMessage(error) },
          'failed to change a volume stamp, retrying',
        );
        this.#unapplied.set(change.name, change);
        this.#wake.fire();
      });
    }
  }

  /** Resolves once the changes so far are committed, or the managers turn out to be too old. */
  async committed(signal: AbortSignal): Promise<void> {
    if (!this.#isPending && !this.#isSending) return;
    this.#wake.fire();
    await waitFor(signal, (resolve) => {
      this.#waiters.add(resolve);
      return () => this.#waiters.delete(resolve);
    });
  }

  /** See `AgentApi.flushVolumes`. */
  async flush(): Promise<void> {
    if (!this.#hasSession) return;
    const done = new AbortController();
    await endsWithin(this.#components.clock, FLUSH_TIMEOUT_MS, this.committed(done.signal));
    done.abort();
  }

  /** Runs for the length of a session. */
  async run(
    connection: Connection,
    { sessionId, isUnreported }: { sessionId: string; isUnreported: boolean },
    signal: AbortSignal,
  ): Promise<never> {
    this.#fullReport = isUnreported ? 'due' : 'none';
    if (isUnreported) for (const { name } of this.#stamps.inventory()) this.#changed.add(name);
    this.#hasSession = true;
    try {
      for (;;) {
        const isDone = await this.#drain(connection, sessionId, signal).catch((error) => {
          signal.throwIfAborted();
          this.#components.logger.warn(
            { err: errorMessage(error) },
            'failed to report volumes, retrying',
          );
          return false;
        });
        await this.#pause(isDone, signal);
      }
    } finally {
      this.#hasSession = false;
    }
  }

  get #isPending(): boolean {
    return this.#changed.size > 0 || this.#removed.size > 0 || this.#fullReport !== 'none';
  }

  async #pause(isDone: boolean, signal: AbortSignal): Promise<void> {
    const idleMs = this.#unapplied.size + this.#stamps.missing.size > 0 ? RECHECK_MS : Infinity;
    const limit = deadline(this.#components.clock, isDone ? idleMs : RETRY_MS, signal);
    await this.#wake.wait(limit.signal).catch(() => undefined);
    limit.cancel();
    signal.throwIfAborted();
    if (!limit.isOver) return;
    for (const name of [...this.#stamps.missing]) await this.#stamps.verify(name);
    for (const [name, change] of this.#unapplied) {
      const forget = () => this.#unapplied.get(name) === change && this.#unapplied.delete(name);
      await this.#stamps.change(change).then(forget, () => undefined);
    }
  }

  /** False if the managers do not accept reports yet. */
  async #drain(connection: Connection, sessionId: string, signal: AbortSignal): Promise<boolean> {
    this.#isSending = true;
    try {
      while (this.#isPending) await this.#sendPage(connection, sessionId, signal);
    } catch (error) {
      if (!isSwarmError(error, 'SWM_NOT_IMPLEMENTED')) throw error;
      while (this.#removed.size > 0) await this.#sendRemovals(connection, sessionId, signal);
    } finally {
      this.#isSending = false;
    }
    for (const waiter of this.#waiters) waiter();
    return !this.#isPending;
  }

  async #sendPage(connection: Connection, sessionId: string, signal: AbortSignal): Promise<void> {
    const removed = takePage(this.#removed);
    // A removal must not follow the report of a new volume with that name.
    const names = this.#removed.size === 0 ? takePage(this.#changed) : [];
    const isAll = this.#removed.size + this.#changed.size === 0;
    const waiters = isAll ? [...this.#waiters] : [];
    const request: ReportVolumesRequest = {
      sessionId,
      removed,
      volumes: names.map((name) => ({ name, stamp: this.#stamps.reported(name) })),
      isFirst: this.#fullReport === 'due',
      isLast: this.#fullReport !== 'none' && isAll,
    };
    try {
      await connection.reportVolumes(request, signal);
    } catch (error) {
      for (const name of removed) this.#removed.add(name);
      for (const name of names) this.#changed.add(name);
      throw error;
    }
    if (request.isFirst) this.#fullReport = 'begun';
    if (request.isLast) this.#fullReport = 'none';
    for (const waiter of waiters) waiter();
  }

  /** For 0.2.0. Leaves out volumes that exist again, since their claims cover new data. */
  async #sendRemovals(
    connection: Connection,
    sessionId: string,
    signal: AbortSignal,
  ): Promise<void> {
    const names = takePage(this.#removed).filter((name) => !this.#stamps.get(name));
    try {
      if (names.length > 0) await connection.removedVolumes({ sessionId, names }, signal);
    } catch (error) {
      // 0.1.0 has no claims.
      if (isSwarmError(error, 'SWM_NOT_IMPLEMENTED')) return;
      for (const name of names) this.#removed.add(name);
      throw error;
    }
  }
}

function takePage(names: Set<string>): string[] {
  const page: string[] = [];
  for (const name of names) {
    names.delete(name);
    if (page.push(name) === VOLUME_RECORD_LIMITS.perReport.max) break;
  }
  return page;
}
