import type { Caller } from '../../common/api/access/roles.ts';
import { isSwarmError } from '../../common/base/errors.ts';
import type { UserAuthenticator } from '../api/users/authenticator.ts';
import { isNarrowed, type Login } from '../api/users/login.ts';

/** A verified identity that may open a session. It is stored, so it holds no secret. */
export interface Grant {
  readonly caller: Caller;
  /** Absent for root, which is not a stored user and cannot be revoked. */
  readonly credential?: Credential | undefined;
  /** A digest that identifies the `swarmctl dashboard` with which the grant ends. */
  readonly tunnel?: string | undefined;
}

export interface Credential {
  readonly userId: string;
  readonly kind: number;
  /** Hexadecimal. */
  readonly digest: string;
  /** The user's rights at login, which may exceed the session's. */
  readonly caller: Caller;
}

export function credentialOf({ userId, kind, digest, caller }: Login): Credential {
  return { userId, kind, digest: digest.toString('hex'), caller };
}

/** Undefined if the credential is revoked or has lost rights. Throws if this manager cannot tell. */
export async function verifyCredential(
  users: Pick<UserAuthenticator, 'refresh'>,
  { userId, kind, digest, caller }: Credential,
): Promise<Login | undefined> {
  const proof = { userId, kind, digest: Buffer.from(digest, 'hex') };
  const login = await users.refresh(proof).catch(unlessRefused);
  return login && !isNarrowed(caller, login.caller) ? { ...login, caller } : undefined;
}

export function unlessRefused(error: unknown): undefined {
  if (!isSwarmError(error, 'SWM_UNAUTHENTICATED')) throw error;
}
