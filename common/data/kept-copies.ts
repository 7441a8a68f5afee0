// What managers ask of a node about its kept copies. See docs/internals/volumes.md#kept-copies.

import { VolumeStamp_State as State, type VolumeStamp } from '../../proto/gen/swarm/volumes.ts';

export const KEPT_COPIES_FEATURE_LEVEL = 5;

/** A copy by identity: the node refuses the call if the name has other data by then. */
export interface KeptRef {
  readonly name: string;
  readonly stamp: VolumeStamp;
}

export interface TreeScan {
  /** Differs after any change in the tree. */
  readonly fingerprint: string;
  /** Of names, types, sizes, modes, owners, links and xattrs. */
  readonly layout: string;
  /** Of the layout and the content. Empty unless requested. */
  readonly digest: string;
}

export interface KeptScan extends TreeScan {
  /** By the node's clock. */
  readonly scannedAtMs: number;
}

export type KeptRemoval =
  /** A user has confirmed the removal of this copy. */
  | { readonly kind: 'confirmed' }
  /** `original` is of a copy that was pinned after `own` was taken. */
  | { readonly kind: 'duplicate'; readonly own: KeptScan; readonly original: TreeScan };

export interface CopyFacts {
  readonly bytes: number;
  /** When a kept volume was created, or another copy's stamp last changed. */
  readonly sinceMs: number;
  readonly hasContainers: boolean;
}

export interface KeptCopyNode {
  /** Of any volume; null if its data is gone. Also notes in the stamp if it was emptied. */
  measure(name: string): Promise<CopyFacts | null>;
  scan(ref: KeptRef, withContent: boolean): Promise<KeptScan>;
  /** Delays changes to the copy until `unpin` or the lease's end. It counts as kept since `keptAtMs` at the earliest. */
  pin(ref: KeptRef, pinId: string, keptAtMs: number): Promise<KeptScan>;
  unpin(pinId: string): Promise<void>;
  remove(ref: KeptRef, reason: KeptRemoval): Promise<void>;
}

export type KeptCopyPort = (
  nodeId: string,
  signal: AbortSignal,
  onHeartbeat?: () => void,
) => KeptCopyNode;

/** The volume whose replaced files a copy has. Once a task has used it, it is a volume of its own. */
export function keptCopyOf(stamp: VolumeStamp | undefined): string | undefined {
  return stamp?.state === State.ACTIVE && stamp.users.length === 0 ? stamp.kept?.volume : undefined;
}
