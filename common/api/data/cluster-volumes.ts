import type { ObjectOwner } from '../access/owners.ts';
import type { VolumeProtectionObject } from './volume-policies.ts';

/** A route of the cluster API. */
export const CLUSTER_VOLUMES_PATH = '/cluster/volumes';

/**
 * `owned`: it holds the data of `Owners`. `stale`: another copy supersedes it, and nothing mounts it.
 * `released`: a user gave it up. `missing`: it is recorded, but its node does not have that data.
 */
export type VolumeCopyState =
  | 'owned'
  | 'moving'
  | 'stale'
  | 'released'
  | 'unclaimed'
  | 'missing'
  | 'unreachable'
  | 'node removed';

/** The `Status` of a named volume, a field that Docker leaves to the volume's driver. */
export interface VolumeStatus {
  /** The same for all generations of the data. */
  readonly DataID: string;
  readonly Generation: number;
  readonly State: 'current' | 'moving' | 'stale';
  /** Set for a volume `NAME.replaced-ID` that no task has used: the volume whose replaced files it has. */
  readonly KeptCopyOf?: string;
  /** The node with the current copy. Only a manager knows it for a stale copy. */
  readonly Home?: string | undefined;
  /** Who may mount it. Only a manager knows. */
  readonly Owner?: ObjectOwner | undefined;
  /** The slots that have started with this data. */
  readonly Users: readonly string[];
  /** Absent for the default, one. Only a manager knows. */
  readonly Writers?: 'many';
  /** Set for a stale copy that may have writes which the current copy lacks. */
  readonly MayHaveUniqueWrites?: boolean;
  /** Its standby copy and backups. Only a manager knows. */
  readonly Protection?: VolumeProtectionObject;
}

/** A volume or bind source on one node. Anonymous volumes and older nodes have no status. */
export interface VolumeCopyObject extends Partial<Omit<VolumeStatus, 'State'>> {
  readonly Name: string;
  readonly Node: { readonly ID: string; readonly Name: string };
  /** Slots, as `<service>.<slot>`. */
  readonly Owners: readonly string[];
  readonly State: VolumeCopyState;
  /** A slot that used this copy, and the node of the copy that it uses now. */
  readonly Current?: { readonly Owner: string; readonly Node: string };
  /** Bytes. Absent unless requested, and for a remote volume or a node that took too long. */
  readonly Size?: number;
}

export interface ClusterVolumes {
  readonly Volumes: readonly VolumeCopyObject[];
  /** One for each node that did not respond. */
  readonly Warnings: readonly string[];
}

/** The response of `POST /volume-claims/adopt`. Copies are named `NODE/NAME`. */
export interface AdoptedVolume {
  readonly Volume: string;
  readonly Owners: readonly string[];
  /** The copies that became stale. */
  readonly Superseded: readonly string[];
}
