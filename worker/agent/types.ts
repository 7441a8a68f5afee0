import type { DataPath } from '../../proto/gen/swarm/data_path.ts';
import type { GossipPeer } from '../../proto/gen/swarm/dispatcher.ts';
import type { Node } from '../../proto/gen/swarm/objects.ts';
import type { NodeDescription, Peer, WeightedPeer } from '../../proto/gen/swarm/types.ts';
import type { SwarmAttacher } from '../engine/types.ts';

/** What the agent learned from the leader, whenever any of it changed. */
export interface SessionState {
  readonly node: Node | undefined;
  readonly managers: readonly WeightedPeer[];
  readonly rootCa: string; // PEM
  readonly gossipPeers: readonly GossipPeer[];
  readonly vxlanUdpPort: number;
  readonly dataPath?: DataPath | undefined;
  /** Public keys of 32 bytes: the next, the one that managers sign grants with, the one before. */
  readonly grantKeys: readonly Uint8Array[];
  /** Secrets of 32 bytes, in the same order: those of encrypted networks are derived from them. */
  readonly espKeys: readonly Uint8Array[];
  /** The names of the nodes whose release cannot gossip with that of the leader. */
  readonly incompatibleNodes?: readonly string[] | undefined;
}

/** The worker side of a node: runs what the dispatcher assigns and reports on it. */
export interface AgentApi {
  start(): Promise<void>;
  /** `leave`: tells the leader and ends all tasks first; otherwise containers go on running. */
  stop(options: { leave: boolean }): Promise<void>;
  /**
   * For a host shutdown: stops all tasks, and reports the node down once `others`, the stop of the
   * standalone containers, has ended too. Needs no manager.
   */
  shutDown(others: Promise<unknown>): Promise<void>;
  /** Resolves with the first session. */
  ready(signal?: AbortSignal): Promise<void>;
  readonly session: SessionState | undefined;
  /** Of the latest session; '' before the first. */
  readonly sessionId: string;
  readonly isConnected: boolean;
  /** Why the last attempt at a session failed; '' while there is one. */
  readonly connectionError: string;
  /** Tries this address too. `nodeId` is that of the node that says so, or '' for a user. */
  suggestManager(manager: Peer): void;
  readonly suggestedManager: string | undefined;
  /** Ends the session, and registers again. */
  reconnect(): void;
  onSession(listener: (state: SessionState) => void): () => void;
  /** Standalone containers get their addresses on swarm networks through this. */
  readonly attacher: SwarmAttacher;
  /**
   * Those of the image keys that a task or service needs, or with `isLocalOnly` a stack's revision.
   * Rejects when no manager answers.
   */
  neededImages(keys: readonly string[], isLocalOnly: boolean): Promise<string[]>;
  /** This node's volumes that a service owns or a move uses. Rejects when no manager answers. */
  claimedVolumes(): Promise<string[]>;
  /** The services that need this node's copy. Undefined if the leader is too old to tell. Rejects when no manager answers. */
  mountingServices(volume: string): Promise<readonly string[] | undefined>;
  /** Waits briefly until the managers know this node's volumes as they are now. Never rejects. */
  flushVolumes(): Promise<void>;
  /** Refreshes what the node tells of itself at the next occasion. */
  describe(description: NodeDescription): void;
}
