/**
 * The replicated log between managers: the driver of the Raft core (`raft-ts`).
 *
 *   consensus.ts     the API for the rest of the manager: leadership, proposals, reads, members
 *   replica.ts       one copy of the log and state; wires the parts below together
 *   peer-gate.ts     admits incoming streams from peers
 *   restore-log.ts   creates a log from a backup
 *   loop/            drives the core once per event loop turn; append and apply threads
 *   log/             the durable log (encrypted packs of entries) and its in-memory tail
 *   snapshot/        background snapshots, stored and sent in chunks
 *   transport/       one gRPC stream to each peer
 *   membership/      joins, removals and member addresses
 *   leadership/      leadership state, transfer and fast failover
 */

export { Consensus } from './consensus.ts';
export { NO_LEADER_MESSAGE, noLeader } from './errors.ts';
export type { ConsensusComponents, ConsensusInit } from './init.ts';
export type { LogDb, LogOp, OpenLogDb } from './log/db.ts';
export type { ReserveUse } from './log/reserved-db.ts';
export { type KeyRing, Vault } from './log/vault.ts';
export { retryRedirects } from './membership/leader-client.ts';
export { createRaftMembershipService } from './membership/membership-service.ts';
export { restoreLog } from './restore-log.ts';
export { frame, unframe } from './snapshot/framing.ts';
export type { Capture, SnapshotPolicy } from './snapshot/snapshotter.ts';
export { MANAGER_CONNECTION } from './transport/dial.ts';
export { LEADER_KEY } from './transport/raft-metadata.ts';
export { createRaftService } from './transport/raft-service.ts';
export type * from './types.ts';
