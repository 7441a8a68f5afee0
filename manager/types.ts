import type { ChannelCredentials, ServerCredentials } from '@grpc/grpc-js';
import type { SwarmError } from '../common/errors.ts';
import type { LogMessage, SubscribeLogsRequest } from '../proto/gen/swarm/logs.ts';
import type { NodeRole } from '../proto/gen/swarm/types.ts';
import type { ConsensusStats, MemberStatus } from './consensus/index.ts';
import type { ControlApi } from './server/operations.ts';
import type { Commit, Kind, ReadTx } from './store/types.ts';

/** Who a certificate says its bearer is: CN, OU and O. */
export interface CertificateIdentity {
  readonly nodeId: string;
  readonly role: NodeRole;
  readonly clusterId: string;
}

/** The holder of a certificate that gives no access to the ports between nodes. */
export type AccessSubject =
  | { readonly kind: 'user'; readonly userId: string; readonly validityMs: number }
  | { readonly kind: 'server'; readonly hosts: readonly string[] };

/**
 * The certificate, key and trusted roots of this node, kept in its state directory, renewed by
 * itself. gRPC credentials made from it follow the current certificate.
 */
export interface SecurityConfigApi {
  readonly identity: CertificateIdentity;
  readonly rootCaPem: string;
  readonly certificatePem: string;
  /** When the current certificate ends, milliseconds since the epoch. */
  readonly notAfter: number;
  /** Mutual TLS, with clients that have no certificate let in (for the CA service alone). */
  serverCredentials(): ServerCredentials;
  /** Accepts only a server of `role` in this cluster, and only the node `nodeId` when given. */
  clientCredentials(role: NodeRole, nodeId?: string): ChannelCredentials;
  /** Asks a manager for a new certificate now, e.g. after the role changed. */
  renew(): Promise<void>;
  /** Called after the certificate or the roots changed. */
  onChange(listener: () => void): () => void;
}

/** What a manager holds, for metrics. */
export interface ManagerStats extends ConsensusStats {
  readonly objects: Readonly<Record<Kind, number>>;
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
  /** Gives up leadership and leaves the Raft members; the store on disk is to be deleted after. */
  leaveRaft(force: boolean): Promise<void>;
}
