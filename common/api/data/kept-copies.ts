/** GET lists kept copies, by `name`. DELETE on `/kept-copies/ID` removes one. */
export const KEPT_COPIES_PATH = '/kept-copies';

/** `replaced` and `superseded` stand in where no cause was recorded. */
export type KeptCopyCause =
  | 'restore'
  | 'import'
  | 'promotion'
  | 'adoption'
  | 'move'
  | 'standby'
  | 'emptied'
  | 'replaced'
  | 'superseded';

export interface KeptCopyObject {
  /** Changes when the copy becomes current, or the name gets other data. */
  readonly ID: string;
  readonly Name: string;
  readonly Node: { readonly ID: string; readonly Name: string };
  /** The volume of which it is a copy. */
  readonly Volume: string;
  /** The live copy of that volume, as `NODE/NAME`. */
  readonly Live?: string | undefined;
  readonly Cause: KeptCopyCause;
  readonly KeptAt: string;
  /** Bytes. Absent if its node did not answer. */
  readonly Size?: number | undefined;
  readonly MayHaveUniqueWrites: boolean;
  /** Why a removal would be refused. */
  readonly Spared?: string | undefined;
}

/** A backup that no retention rule removes. */
export interface KeptBackupObject {
  readonly ID: string;
  readonly Target: string;
  readonly Volume: string;
  /** It is the last full backup, or has writes that later ones may lack. */
  readonly Cause: 'emptied' | 'diverged';
  readonly TakenAt?: string | undefined;
  /** Bytes of the volume at that time. */
  readonly Size?: number | undefined;
}

export interface KeptCopies {
  readonly Copies: readonly KeptCopyObject[];
  readonly Backups?: readonly KeptBackupObject[];
  /** One for each node that is down, or did not answer. */
  readonly Warnings: readonly string[];
}
