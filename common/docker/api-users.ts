import type { Role } from '../access.ts';

/** The body of `POST /users/create` and `POST /users/{id}/update`. */
export interface UserSpec {
  readonly Name: string;
  readonly Role: Role;
  /** Absent or empty for all stacks. */
  readonly Stacks?: readonly string[] | undefined;
  /** RFC 3339; absent for never. */
  readonly ExpiresAt?: string | undefined;
}

export interface UserCredential {
  readonly ID: string;
  readonly Kind: 'token' | 'certificate';
  readonly Description: string;
  readonly CreatedAt: string;
  readonly ExpiresAt?: string;
}

export interface UserObject {
  readonly ID: string;
  readonly Version: { readonly Index: number };
  readonly CreatedAt: string;
  readonly UpdatedAt: string;
  readonly Spec: UserSpec;
  readonly Credentials: readonly UserCredential[];
}

/** `POST /users/{id}/tokens`. No other response contains the token. */
export interface IssuedToken extends UserCredential {
  readonly Token: string;
}

/** `POST /users/{id}/certificates`. */
export interface IssuedCertificate extends UserCredential {
  /** PEM. */
  readonly Certificate: string;
}

/** `GET /user-api`: what a client needs besides its credential. */
export interface UserEndpoint {
  /** `tcp://host:port`; absent if this manager does not serve users. */
  readonly Host?: string | undefined;
  /** PEM of the swarm's roots. */
  readonly CACertificate: string;
}
