/**
 * Who may call a method. `anyone` needs no certificate, `node` is every node that the store has.
 * `manager` is one whose certificate and whose record in the store both say so. `member` has the
 * certificate of a manager, and the Raft log decides: it is ahead of the store of a manager that lags.
 */
export type Access = 'anyone' | 'node' | 'manager' | 'member';

/** Whose matters a caller can read or change by a method. */
export type Scope =
  /** What all nodes are told alike. */
  | 'public'
  /** Its own certificate, record, session. */
  | 'itself'
  | 'its own tasks'
  /** Logs of its own tasks, for those who asked for them. */
  | 'its own logs'
  | 'the swarm';

export interface MethodRule {
  readonly who: Access;
  readonly about: Scope;
  /** The largest message that is taken, in bytes; a larger one ends the call before it is read. */
  readonly bytes: number;
}

const KIB = 1024;
const MIB = 1024 * KIB;
/** Of messages that hold an id or nothing. */
const SMALL = KIB;

/** All that port 2377 serves, and for whom. A method that is not in this list is refused. */
export const METHOD_RULES: Readonly<Record<string, MethodRule>> = {
  '/swarm.CA/GetRootCACertificate': { who: 'anyone', about: 'public', bytes: SMALL },
  '/swarm.CA/GetUnlockKey': { who: 'manager', about: 'the swarm', bytes: SMALL },
  // With a join token, or with the certificate that is to be renewed.
  '/swarm.NodeCA/IssueNodeCertificate': { who: 'anyone', about: 'itself', bytes: 16 * KIB },
  // The request proves possession of the expired certificate's key.
  '/swarm.NodeCA/RenewExpiredCertificate': { who: 'anyone', about: 'itself', bytes: 16 * KIB },
  // Always refused. Only a joining node knows the id of its record before it registers.
  '/swarm.NodeCA/NodeCertificateStatus': { who: 'anyone', about: 'itself', bytes: SMALL },
  '/swarm.NodeCA/Withdraw': { who: 'node', about: 'itself', bytes: SMALL },
  '/swarm.NodeCA/CheckJoin': { who: 'node', about: 'itself', bytes: SMALL },
  '/swarm.Dispatcher/Session': { who: 'node', about: 'itself', bytes: 256 * KIB },
  '/swarm.Dispatcher/Heartbeat': { who: 'node', about: 'itself', bytes: 32 * KIB },
  '/swarm.Dispatcher/UpdateTaskStatus': { who: 'node', about: 'its own tasks', bytes: 4 * MIB },
  '/swarm.Dispatcher/Heartbeats': { who: 'node', about: 'itself', bytes: 32 * KIB },
  '/swarm.Dispatcher/UpdateTaskStatuses': { who: 'node', about: 'its own tasks', bytes: 4 * MIB },
  '/swarm.Dispatcher/Assignments': { who: 'node', about: 'its own tasks', bytes: SMALL },
  '/swarm.Dispatcher/NeededImages': { who: 'node', about: 'itself', bytes: 256 * KIB },
  '/swarm.Dispatcher/ClaimedVolumes': { who: 'node', about: 'itself', bytes: KIB },
  '/swarm.Dispatcher/RemovedVolumes': { who: 'node', about: 'itself', bytes: 256 * KIB },
  '/swarm.Dispatcher/ReportVolumes': { who: 'node', about: 'itself', bytes: 4 * MIB },
  '/swarm.Dispatcher/ReportSamples': { who: 'node', about: 'its own tasks', bytes: 4 * MIB },
  '/swarm.Dispatcher/Leave': { who: 'node', about: 'itself', bytes: SMALL },
  '/swarm.ResourceAllocator/AttachNetwork': {
    who: 'node',
    about: 'its own tasks',
    bytes: 16 * KIB,
  },
  '/swarm.ResourceAllocator/DetachNetwork': { who: 'node', about: 'its own tasks', bytes: SMALL },
  '/swarm.LogBroker/ListenSubscriptions': { who: 'node', about: 'its own logs', bytes: SMALL },
  '/swarm.LogBroker/PublishLogs': { who: 'node', about: 'its own logs', bytes: 4 * MIB },
  '/swarm.GossipTunnel/Open': { who: 'node', about: 'itself', bytes: 64 * KIB },
  '/swarm.ApiTunnel/Open': { who: 'node', about: 'its own tasks', bytes: 64 * KIB },
  '/swarm.Logs/SubscribeLogs': { who: 'manager', about: 'the swarm', bytes: 64 * KIB },
  '/swarm.ControlStream/Forward': { who: 'manager', about: 'the swarm', bytes: 16 * MIB },
  '/swarm.Raft/StreamMessages': { who: 'member', about: 'the swarm', bytes: 16 * MIB },
  '/swarm.Raft/StreamSnapshot': { who: 'member', about: 'the swarm', bytes: 16 * MIB },
  '/swarm.Raft/ResolveAddress': { who: 'manager', about: 'the swarm', bytes: SMALL },
  '/swarm.Raft/Health': { who: 'manager', about: 'the swarm', bytes: SMALL },
  '/swarm.RaftMembershipService/Join': { who: 'manager', about: 'itself', bytes: SMALL },
  '/swarm.RaftMembershipService/Leave': { who: 'member', about: 'itself', bytes: SMALL },
};
