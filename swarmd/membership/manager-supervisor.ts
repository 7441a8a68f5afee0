import type { Timer } from '../../common/async/clock.ts';
import { errorMessage, isSwarmError } from '../../common/base/errors.ts';
import {
  type KeyFile,
  Manager,
  type ManagerComponents,
  type ManagerInit,
  type ManagerMode,
  readManagerKeys,
  removeManagerState,
} from '../../manager/index.ts';
import { NodeRole } from '../../proto/gen/swarm/types.ts';
import { acceptsWrites } from '../machine/disk-state.ts';
import type { NodeRecord } from './node-files.ts';
import { WorkQueue } from './work-queue.ts';

const RETRY_MS = 2_000;

export interface ManagerSupervisorComponents extends Omit<ManagerComponents, 'keys'> {
  readonly createManager?: (components: ManagerComponents, init: ManagerInit) => Manager;
}

export interface ManagerSupervisorInit {
  /** The state directory of this membership. */
  readonly stateDir: string;
  /** Returns the current value, since the known managers change. */
  readonly record: () => NodeRecord;
  /** From this node's previous manager, if any. */
  readonly keys?: KeyFile | undefined;
  /** Called after the manager started or stopped, or `problem` changed. */
  readonly onChange: () => void;
}

/**
 * Runs a manager exactly while the node's certificate has the manager role: starts and stops it as
 * the role changes, restarts one that was removed from Raft or whose disk failed, and retries failed
 * starts.
 *
 * Invariant: starts and stops are serialized, so that two managers never use the same files.
 */
export class ManagerSupervisor {
  readonly #components: ManagerSupervisorComponents;
  readonly #init: ManagerSupervisorInit;
  readonly #queue: WorkQueue;
  #manager: Manager | undefined;
  #starting: Manager | undefined;
  /** A leaving node is removed from Raft, and that removal must not trigger a rejoin. */
  #leaving = false;
  #problem = '';
  /** The unlock key of this node's last manager, even one that failed to start. */
  #unlockKey: Uint8Array | undefined;
  #retry: Timer | undefined;

  constructor(components: ManagerSupervisorComponents, init: ManagerSupervisorInit) {
    this.#components = components;
    this.#init = init;
    this.#queue = new WorkQueue(components);
    this.#unlockKey = init.keys?.unlockKey;
  }

  get manager(): Manager | undefined {
    return this.#manager;
  }

  /** The key needed to restart the manager; undefined without autolock. */
  get unlockKey(): Uint8Array | undefined {
    return this.#manager ? this.#manager.heldUnlockKey : this.#unlockKey;
  }

  /** Why no manager runs although the role requires one; '' otherwise. */
  get problem(): string {
    return this.#problem;
  }

  /**
   * Starts the first manager of this run in `mode`, if the role requires one, and rejects if that fails.
   * Still resolves if a restarted manager has lost its log and the others refuse it: one side has not
   * yet learned of this node's current role.
   */
  start(mode: ManagerMode): Promise<void> {
    return this.#queue.run(() => this.#start(mode));
  }

  /** Resolves when all changes so far have been applied. */
  get idle(): Promise<void> {
    return this.#queue.idle;
  }

  /** Call when the certificate changes, since the role may have changed too. */
  followRole(): void {
    this.#queue.add(() => this.#followRole());
  }

  /** Without `force`, rejects if the other managers do not confirm; the node then stays a manager. */
  async leaveRaft(force: boolean): Promise<void> {
    this.#leaving = true;
    // A manager that is still starting may already be a Raft member.
    await this.#queue.idle;
    try {
      await this.#manager?.leaveRaft(force);
    } catch (error) {
      this.#leaving = false;
      throw error;
    }
  }

  /** Prevents further manager starts. */
  async close(): Promise<void> {
    this.#retry?.cancel();
    const closed = this.#queue.close();
    await this.#starting?.stop();
    await closed;
  }

  /** Stops the manager; call after `close`. */
  async stop(): Promise<void> {
    const manager = this.#manager;
    await manager?.stop();
    this.#unlockKey = this.unlockKey;
    this.#manager = undefined;
  }

  get #isWanted(): boolean {
    return this.#components.securityConfig.identity.role === NodeRole.MANAGER;
  }

  async #start(mode: ManagerMode): Promise<void> {
    if (!this.#isWanted) return this.#forget();
    try {
      await this.#begin(mode, this.#init.keys);
    } catch (error) {
      const isRefused = isSwarmError(error, 'SWM_PERMISSION_DENIED');
      if (mode.type !== 'restart' || !isRefused) throw error;
      this.#tryLater(() => this.#joining(), error);
    }
  }

  /**
   * Starts or stops the manager after a role change. If the others refuse it for now (a demotion in
   * progress, no quorum), retries for as long as the role is unchanged.
   */
  async #followRole(): Promise<void> {
    if (this.#isWanted) await this.#tryToStart(() => this.#joining());
    else if (this.#manager) await this.#end(this.#manager);
    else await this.#forget();
  }

  #joining(): ManagerMode {
    return { type: 'join', remotes: this.#init.record().managers };
  }

  async #tryToStart(mode: () => ManagerMode): Promise<void> {
    if (!this.#isWanted || this.#manager || this.#leaving) return;
    try {
      // An earlier attempt may have locked its files before it failed.
      const { stateDir } = this.#init;
      const keys = await readManagerKeys(this.#components, stateDir, this.#unlockKey);
      await this.#begin(mode(), keys);
    } catch (error) {
      this.#tryLater(mode, error);
    }
  }

  #tryLater(mode: () => ManagerMode, error: unknown): void {
    const { clock, logger } = this.#components;
    const err = errorMessage(error);
    logger.warn({ err }, 'the manager failed to start; retrying');
    this.#problem = `the manager on this node failed to start and will be retried: ${err}`;
    this.#init.onChange();
    if (this.#queue.closed) return;
    this.#retry?.cancel();
    this.#retry = clock.setTimer(RETRY_MS, () => this.#queue.add(() => this.#tryToStart(mode)));
  }

  async #begin(mode: ManagerMode, keys?: KeyFile): Promise<void> {
    const { createManager = newManager, ...components } = this.#components;
    const { listenAddr, advertiseAddr } = this.#init.record();
    // The manager may end before its start completes; that is handled afterwards.
    let endedEarly: (() => void) | undefined;
    const ended = (follow: () => void) => {
      if (this.#manager === manager) follow();
      else endedEarly = follow;
    };
    const manager = createManager(
      { ...components, keys },
      {
        stateDir: this.#init.stateDir,
        listenAddr,
        advertiseAddr,
        mode,
        onRemoved: () => ended(() => this.#queue.add(() => this.#replace(manager))),
        onFailed: () => ended(() => this.#onFailed(manager)),
      },
    );
    this.#starting = manager;
    try {
      await manager.start();
    } finally {
      this.#starting = undefined;
      this.#unlockKey = manager.heldUnlockKey;
    }
    this.#manager = manager;
    this.#problem = '';
    this.#init.onChange();
    endedEarly?.();
  }

  /** `manager` was removed from Raft and is obsolete. A new one joins if the role still requires it. */
  async #replace(manager: Manager): Promise<void> {
    if (this.#manager !== manager || this.#leaving) return;
    await this.#end(manager);
    await this.#followRole();
  }

  /** Restarts the manager once its disk accepts writes; until then it keeps answering. */
  #onFailed(manager: Manager): void {
    this.#init.onChange();
    this.#retry?.cancel();
    this.#retry = this.#components.clock.setTimer(RETRY_MS, async () => {
      if (this.#queue.closed || this.#manager !== manager) return;
      if (await acceptsWrites(this.#init.stateDir)) this.#queue.add(() => this.#restart(manager));
      else this.#onFailed(manager);
    });
  }

  async #restart(manager: Manager): Promise<void> {
    if (this.#manager !== manager) return;
    this.#unlockKey = manager.heldUnlockKey;
    this.#manager = undefined;
    this.#init.onChange();
    await manager.stop();
    await this.#tryToStart(() => ({ type: 'restart' }));
  }

  async #end(manager: Manager): Promise<void> {
    this.#manager = undefined;
    this.#init.onChange();
    await manager.stop();
    await manager.discardState();
    this.#unlockKey = undefined;
  }

  /** Removes the files of a manager from a previous run, e.g. one demoted while it was down. */
  async #forget(): Promise<void> {
    await removeManagerState(this.#init.stateDir);
    this.#unlockKey = undefined;
    if (this.#problem === '') return;
    this.#problem = '';
    this.#init.onChange();
  }
}

function newManager(components: ManagerComponents, init: ManagerInit): Manager {
  return new Manager(components, init);
}
