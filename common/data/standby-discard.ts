import type { CopyVersion } from './lineage.ts';

/** Why the leader has a node discard its standby copy of a volume. The node checks it. */
export type DiscardReason =
  /** A user gave up the copy, which was of this snapshot. */
  | { readonly kind: 'released'; readonly snapshotId: string }
  /** The node keeps the copy as a volume unless `successor` contains it. */
  | {
      readonly kind: 'superseded';
      readonly successor: CopyVersion & { readonly mayShrink?: boolean | undefined };
    }
  /** The node listed no complete copy, so only a partial transfer is left. */
  | { readonly kind: 'incomplete' };
