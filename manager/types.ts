import type { AlertObject } from '../common/api/health/alerts.ts';
import type { SwarmError } from '../common/base/errors.ts';
import type { LogMessage, SubscribeLogsRequest } from '../proto/gen/swarm/logs.ts';
import type { KeyFile } from './access/ca/index.ts';
import type { AccessSubject } from './access/ca/pki/types.ts';
import type { StartupComponents } from './cluster/startup/raft-state.ts';
import type { ConsensusStats, MemberStatus } from './consensus/index.ts';
import type { ControllerStats } from './controller/runner.ts';
import type { LeaderComponents } from './leader/components.ts';
import type { StorageFault } from './model/health/storage-fault.ts';
import type { ServerComponents } from './server/manager-services.ts';
import type { ControlApi } from './server/operations.ts';
import type { AuditTrail, Commit, Kind, ReadTx } from './store/types.ts';

/** The optional I/O defaults to this machine's; the simulator passes its own disk and network. */
export interface ManagerComponents extends StartupComponents, LeaderComponents, ServerComponents {
  /** From `readManagerKeys`. A manager that is not locked, or is new, finds them itself. */
  readonly keys?: KeyFile | undefined;
}

/** What a manager holds, for metrics. */
export interface ManagerStats extends ConsensusStats {
  readonly objects: Readonly<Record<Kind, number>>;
  /** Empty unless it leads. */
  readonly controllers: readonly ControllerStats[];
}

/** A manager as the daemon uses it. */
export interface ManagerApi {
  /** Resolves once the manager serves: it leads, or it has a leader and a store that is up to date. */
  start(): Promise<void>;
  stop(): Promise<void>;
  readonly control: ControlApi;
  readonly isLeader: boolean;
  /** Why it takes part in Raft no more: its disk failed, say. Reads go on if it is the only manager. */
  readonly failure: SwarmError | undefined;
  readonly storageFault?: StorageFault | undefined;
  /** Set while this manager has no leader, or cannot commit. */
  readonly quorumAlert?: AlertObject | undefined;
  leader(): MemberStatus | undefined;
  members(): readonly MemberStatus[];
  /** Cheap. Undefined while the manager is being prepared. */
  stats(): ManagerStats | undefined;
  /**
   * Reads the store linearizably: waits for a ReadIndex first, and for the next leader while one may
   * come. Rejects with SWM_NO_LEADER when there has been none for long.
   */
  read<T>(view: (tx: ReadTx) => T, signal?: AbortSignal): Promise<T>;
  /** The same, but without a leader for longer than an election takes it is this manager's own copy. */
  readLatest<T>(view: (tx: ReadTx) => T): Promise<T>;
  /** Reads this manager's own copy without asking anyone; may lag. */
  readLocal<T>(view: (tx: ReadTx) => T): T;
  /** The audit records in this manager's own copy of the store. */
  readonly auditTrail: AuditTrail;
  /** Every commit of this manager's store, e.g. for GET /events. */
  subscribe(listener: (commit: Commit) => void): () => void;
  /** Logs of services and tasks, relayed from the nodes. Ends by itself unless `options.follow`. */
  subscribeLogs(request: SubscribeLogsRequest, signal: AbortSignal): AsyncIterable<LogMessage>;
  /** Signs with the CA in this manager's own store. Returns a PEM chain. */
  signAccessCertificate(csrPem: string, subject: AccessSubject): Promise<string>;
  /** `SWMKEY-1-…`, or '' while managers are not locked. */
  unlockKey(): Promise<string>;
  /**
   * All that it takes to make this manager anew, as a tar. With `local` the state that this manager
   * knows, which may lag, and needs no leader; else one that has all that was acknowledged.
   */
  backup(options: { readonly local: boolean }): Promise<AsyncIterable<Buffer>>;
  /** The key that this manager's files and backups are locked with. */
  readonly heldUnlockKey?: Uint8Array | undefined;
  /** Gives up leadership and leaves the Raft members; the store on disk is to be deleted after. */
  leaveRaft(force: boolean): Promise<void>;
}
