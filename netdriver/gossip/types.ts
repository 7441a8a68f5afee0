import type { GossipPeer } from '../../proto/gen/swarm/dispatcher.ts';
import type { SwarmIdentity } from '../base/types.ts';

export type RecordTable = 'endpoints' | 'peers';
export type GossipTable = RecordTable | 'wakes';

export interface GossipTableEntry {
  /** Unique among the rows of one owner. */
  readonly key: string;
  /** Node id of the only writer of this row. It is proven; that the value is true is not. */
  readonly owner: string;
  readonly value: Uint8Array;
}

/** One row that came, changed, or went; also when its owner failed or came back. */
export interface GossipChange {
  readonly table: GossipTable;
  readonly key: string;
  readonly owner: string;
  /** Undefined: the row is gone or hidden. */
  readonly value: Uint8Array | undefined;
}

export interface GossipMember {
  readonly nodeId: string;
  readonly alive: boolean;
}

/** Resolves with false only if overlay traffic to the node is known to fail. */
export type DataPathCheck = (nodeId: string) => Promise<boolean>;

/**
 * The data plane's view of gossip: tables per network that every attending node sees whole, sooner
 * or later. Rows have one owner; rows of owners that failed are hidden and come back with them.
 * `rows` and `attendance` answer from memory, this node's own writes included at once.
 */
export interface GossipApi {
  start(identity: SwarmIdentity): Promise<void>;
  /**
   * `leave` (the default) says goodbye to the others, and all rows of this node go with it. Without
   * it the others find this node silent, and its rows show again when it comes back. Idempotent.
   */
  stop(options?: { leave: boolean }): Promise<void>;

  /**
   * The whole list; nodes that are not in it are neither called nor let in. When it is only remembered,
   * `synced` waits for an answer however long that takes: much is wrong then, and silence says nothing.
   */
  setPeers(peers: readonly GossipPeer[], init?: { readonly isRemembered?: boolean }): void;

  /** Idempotent. Rows of the others arrive through `subscribe`. */
  joinNetwork(networkId: string): void;
  /** Idempotent. Removes this node's rows of the network and forgets those of the others. */
  leaveNetwork(networkId: string): void;
  /**
   * Resolves when the rows of the others have been fetched after a join: from one of them, or there
   * is nobody to ask, or nobody answered in time. Until then missing rows mean nothing.
   */
  synced(networkId: string): Promise<void>;

  /** Creates or replaces a row of this node. The network must have been joined. */
  put(networkId: string, table: GossipTable, key: string, value: Uint8Array): void;
  remove(networkId: string, table: GossipTable, key: string): void;
  /** Publishes this node's pending rows now rather than with the next tick. Rate-limited. */
  expedite(): void;

  rows(networkId: string, table: GossipTable): readonly GossipTableEntry[];
  /**
   * Called after the change is visible in `rows`, for local writes too; several changes of one
   * network may come together. Returns the way out.
   */
  subscribe(listener: (networkId: string, changes: readonly GossipChange[]) => void): () => void;

  /** The living nodes that have this network now, this one included when it joined. */
  networkPeers(networkId: string): readonly { nodeId: string; ip: string }[];

  /** A node that gossip reaches only through a relay counts as alive while `check` passes. */
  checkDataPathWith(check: DataPathCheck): void;
  /** Names the pairs of nodes whose gossip port is blocked. */
  warnings(): readonly string[];

  members(): readonly GossipMember[];
  /** Called when the opinion of a node's life changed. Returns the way out. */
  onMembers(listener: (nodeId: string, alive: boolean) => void): () => void;
}
