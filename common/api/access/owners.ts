// The API types of ownership.

export const OWNER_KINDS = ['service', 'network', 'secret', 'config', 'volume'] as const;
export type OwnerKind = (typeof OWNER_KINDS)[number];

/** The field `Owner` of a service, network, secret or config. */
export interface ObjectOwner {
  /** Empty for the admins. */
  readonly Stack: string;
  /** Stacks, or `*`. */
  readonly SharedWith?: readonly string[];
  /** A secret or config that is not part of the series that its labels name. */
  readonly Detached?: boolean;
}

/** An item of `GET /owners`. */
export interface OwnerEntry {
  readonly Kind: OwnerKind;
  readonly Name: string;
  /** Empty for the admins. */
  readonly Stack: string;
  readonly SharedWith: readonly string[];
  /** The other stacks into which an admin has mounted a volume. */
  readonly GrantedTo: readonly string[];
  /** Why an admin should confirm the owner; usually empty. */
  readonly Undecided: string;
}

/** The body of `POST /owners/set`, with either `Stack` or `Admins`. */
export interface OwnerSetRequest {
  readonly Kind: OwnerKind;
  readonly Name: string;
  readonly Stack?: string | undefined;
  readonly Admins?: boolean | undefined;
}

/** The body of `POST /owners/share` and `POST /owners/unshare`. */
export interface OwnerShareRequest {
  readonly Kind: OwnerKind;
  readonly Name: string;
  readonly Stacks: readonly string[];
}

export function isOwnerKind(kind: string): kind is OwnerKind {
  return (OWNER_KINDS as readonly string[]).includes(kind);
}
