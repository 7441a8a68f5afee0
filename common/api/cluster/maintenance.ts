/** Our extensions of the API for drains and rebalances. */

/** One thing that a drain has left to do. */
export interface DrainStep {
  /** A task as `SERVICE.SLOT` or `SERVICE`, or `volume NAME`. */
  readonly Name: string;
  readonly Action: 'start-first' | 'stop-first' | 'move-volume' | 'finish' | 'stay' | 'stop';
  readonly State: 'waiting' | 'moving' | 'blocked';
  readonly Message: string;
  /** How to unblock it. */
  readonly Hint?: string;
}

/** The response of `GET` and `POST /nodes/{id}/drain`. */
export interface DrainStatus {
  /** `drained` once availability is `drain` and the last task has stopped. */
  readonly State: 'none' | 'draining' | 'drained';
  readonly Steps: readonly DrainStep[];
}

export interface RebalanceMove {
  readonly TaskID: string;
  readonly ServiceID: string;
  readonly Service: string;
  readonly Slot: number;
  readonly From: string;
  readonly To: string;
  readonly ToNodeID: string;
}

/** The response of `POST /services/rebalance`. */
export interface RebalancePlan {
  readonly Moves: readonly RebalanceMove[];
  readonly Skipped: readonly { readonly Service: string; readonly Reason: string }[];
}

/** `GET /nodes/{id}/removal` and `GET /swarm/leave`. */
export interface RemovalPreview {
  /** One for each volume that the swarm would lose with the node, with the remedy. */
  readonly Warnings: readonly string[];
  /** Only for `GET /swarm/leave?images=1`: the IDs of the node's images that came from no registry. */
  readonly LocalOnlyImages?: readonly string[];
}
