import { createHash } from 'node:crypto';
import { type Caller, GRANTS, hasRight, ROLES } from '../../../common/api/access/roles.ts';
import { SwarmError } from '../../../common/base/errors.ts';
import { newHexId } from '../../../common/base/ids.ts';
import type { Random } from '../../../common/base/random.ts';
import type { ReadTx } from '../../../manager/index.ts';
import { UserCredential_Kind as Kind } from '../../../proto/gen/swarm/users.ts';

const TOKEN = /^SWMUSR-1-([0-9a-z]{25})-[0-9a-f]{64}$/;

/** A credential that a client has shown to possess, before it is looked up. */
export interface Proof {
  readonly userId: string;
  readonly kind: Kind;
  readonly digest: Buffer;
}

/** An authenticated user, as the store had it at one moment. */
export interface Login extends Proof {
  readonly caller: Caller;
  /** When the user or the credential expires, in milliseconds since the epoch; may be Infinity. */
  readonly expiresAt: number;
}

/** The token names its user, so that a look-up needs no index. */
export function newToken(random: Random, userId: string): string {
  return `SWMUSR-1-${userId}-${newHexId(random)}`;
}

/** Tokens have 256 random bits, so a fast unsalted hash is enough. */
export function digestOf(credential: string | Buffer): Buffer {
  return createHash('sha256').update(credential).digest();
}

/** Throws SWM_UNAUTHENTICATED for text that is not a token. */
export function tokenProof(token: string): Proof {
  const userId = TOKEN.exec(token)?.[1];
  if (!userId) throw unauthenticated('the token is malformed: user tokens begin with SWMUSR-1-');
  return { userId, kind: Kind.TOKEN, digest: digestOf(token) };
}

/**
 * Certificates are pinned by digest instead of verified against the CA. So each can be revoked, and
 * no other certificate of the CA, such as a node's, can pass for a user's.
 */
export function certificateProof(commonName: string, der: Buffer): Proof {
  return { userId: commonName, kind: Kind.CERTIFICATE, digest: digestOf(der) };
}

/** Throws SWM_UNAUTHENTICATED. Only the holder of a stored credential learns more than "not valid". */
export function logIn(tx: ReadTx, { userId, kind, digest }: Proof, now: number): Login {
  const via = kind === Kind.TOKEN ? 'token' : 'certificate';
  const { spec, credentials = [] } = tx.get('user', userId) ?? {};
  const credential = credentials.find((each) => each.kind === kind && digest.equals(each.digest));
  const role = ROLES.find((each) => each === spec?.role);
  if (!spec || !credential || !role) {
    throw unauthenticated(`the ${via} is revoked, or does not belong to a user of this swarm`);
  }
  const name = spec.annotations?.name ?? userId;
  const expiresAt = Math.min(
    requireUnexpired(`user ${name}`, spec.expiresAt, now),
    requireUnexpired(`the ${via} of user ${name}`, credential.expiresAt, now),
  );
  const stacks = spec.stacks.length > 0 ? { Stacks: spec.stacks } : {};
  const Grants = GRANTS.filter((grant) => spec.grants.includes(grant));
  const grants = Grants.length > 0 ? { Grants } : {};
  const caller: Caller = { Name: name, Role: role, ...grants, ...stacks, Via: via };
  return { userId, kind, digest, caller, expiresAt };
}

/** Whether `after` lacks a right that `before` has. */
export function isNarrowed(before: Caller, after: Caller): boolean {
  if (ROLES.indexOf(after.Role) < ROLES.indexOf(before.Role)) return true;
  if (before.Grants?.some((grant) => !hasRight(after, grant))) return true;
  const { Stacks: allowed } = after;
  if (!allowed || (before.Role === 'viewer' && !before.Grants)) return false;
  return !before.Stacks?.every((stack) => allowed.includes(stack));
}

export function unauthenticated(message: string): SwarmError {
  return new SwarmError('SWM_UNAUTHENTICATED', message, {
    hint: 'An admin issues credentials with "swarmctl user".',
  });
}

function requireUnexpired(subject: string, expiresAt: Date | undefined, now: number): number {
  if (!expiresAt) return Infinity;
  if (now < expiresAt.getTime()) return expiresAt.getTime();
  throw unauthenticated(`${subject} expired at ${expiresAt.toISOString()}`);
}
