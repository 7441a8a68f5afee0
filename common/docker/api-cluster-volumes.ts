/** A route of the cluster API. */
export const CLUSTER_VOLUMES_PATH = '/cluster/volumes';

/**
 * `owned`: it holds the data of `Owners`. `stale`: a slot's data is in another copy of this name.
 * `released`: its slots gave it up. `missing`: it is claimed, but its node does not have it.
 */
export type VolumeCopyState =
  | 'owned'
  | 'stale'
  | 'released'
  | 'unclaimed'
  | 'missing'
  | 'unreachable'
  | 'node removed';

/** A volume on one node. */
export interface VolumeCopyObject {
  readonly Name: string;
  readonly Node: { readonly ID: string; readonly Name: string };
  /** Slots, as `<service>.<slot>`. */
  readonly Owners: readonly string[];
  readonly State: VolumeCopyState;
  /** For a stale copy: a slot, and the node that has its data. */
  readonly Current?: { readonly Owner: string; readonly Node: string };
  /** Bytes. Absent unless requested, and for a remote volume or a node that took too long. */
  readonly Size?: number;
}

export interface ClusterVolumes {
  readonly Volumes: readonly VolumeCopyObject[];
  /** One for each node that did not respond. */
  readonly Warnings: readonly string[];
}
