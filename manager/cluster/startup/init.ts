import type { BootstrapMode } from '../settings/setup.ts';

export type ManagerMode =
  | BootstrapMode
  /** Enters the Raft members of an existing cluster, unless it did so before. */
  | { readonly type: 'join'; readonly remotes: readonly string[] }
  | { readonly type: 'restart' }
  /** Makes this manager the only one of its cluster: the others were lost. */
  | { readonly type: 'force-new-cluster' };

export interface ManagerInit {
  /** Of this membership; the manager keeps all it has in `<stateDir>/raft`. */
  readonly stateDir: string;
  /** host:port to listen on. */
  readonly listenAddr: string;
  /** host:port the other nodes reach this one at. */
  readonly advertiseAddr: string;
  readonly mode: ManagerMode;
  /**
   * The other managers removed this one from the Raft members: it is of no more use. If the node is
   * still, or again, to be a manager, it needs a new one, in mode `join` and without the old state.
   */
  readonly onRemoved?: () => void;
  /**
   * This manager takes part in Raft no more, as its disk or its state failed; `Manager.failure` says
   * why. A new one, in mode `restart`, goes on from what is on disk.
   */
  readonly onFailed?: () => void;
}
