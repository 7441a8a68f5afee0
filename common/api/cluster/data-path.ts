// Not Docker's: the protection of overlay traffic between nodes.

export const DATA_PATH_FEATURE_LEVEL = 4;
export const DATA_PATH_FILTERS = ['enforce', 'report'] as const;
export const DATA_PATH_ENCRYPTIONS = ['wireguard', 'none'] as const;

/** In a request, an absent field keeps its value. */
export interface DataPathSpec {
  readonly Filter?: (typeof DATA_PATH_FILTERS)[number];
  readonly Encryption?: (typeof DATA_PATH_ENCRYPTIONS)[number];
}

/** What is in effect. */
export interface DataPathStatus {
  readonly Filter: (typeof DATA_PATH_FILTERS)[number];
  /** Only `on` means that no node sends or accepts plaintext. */
  readonly Encryption: 'off' | 'receiving' | 'sending' | 'on';
  /** Present until every node has the mode of the spec: the nodes that hold up the current step. */
  readonly Waiting?: readonly WaitingNode[];
}

export interface WaitingNode {
  readonly NodeID: string;
  readonly Reason: 'pending' | 'failed' | 'port-blocked' | 'no-handshake' | 'unknown-source';
  /** Names the node, and the remedy. */
  readonly Message: string;
}
