import type { Grant, Role } from './roles.ts';

export const DEFAULT_USER_PORT = 2378;
/** The name of the port among a node's listeners. */
export const USER_LISTENER = 'user API';

/** The body of `POST /users/create` and `POST /users/{id}/update`. */
export interface UserSpec {
  readonly Name: string;
  readonly Role: Role;
  readonly Grants?: readonly Grant[] | undefined;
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
  /** Absent before 0.4.0. */
  readonly Cluster?: UserPortStatus;
}

/** The cluster's setting, and where it and the nodes' options make managers serve users. */
export interface UserPortStatus {
  readonly ID: string;
  readonly Enabled: boolean;
  readonly Port: number;
  readonly Names: readonly string[];
  /** The manager that answers is first. */
  readonly Managers: readonly ManagerEndpoint[];
}

export interface ManagerEndpoint {
  readonly NodeID: string;
  readonly Hostname: string;
  /** `tcp://host:port`; absent if it does not serve users. */
  readonly Host?: string | undefined;
  /** It has `user-api-addr`, which takes precedence over the cluster's setting. */
  readonly HasOption: boolean;
  readonly IsDown: boolean;
}

/** The body of `POST /user-api`. What is absent stays as it is. */
export interface UserPortUpdate {
  readonly Enabled?: boolean | undefined;
  readonly Port?: number | undefined;
  readonly Names?: readonly string[] | undefined;
  /** By node ID: the name or address at which clients reach that node. */
  readonly NodeHosts?: Readonly<Record<string, string>> | undefined;
}
