import { GRANTS, ROLES } from '../../../common/api/access/roles.ts';
import { invalid, SwarmError } from '../../../common/base/errors.ts';
import { newId } from '../../../common/base/ids.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { USER_LIMITS as LIMITS } from '../../../common/limits/users.ts';
import type {
  AddCredentialRequest,
  CreateUserRequest,
  RevokeCredentialRequest,
  UpdateUserRequest,
  User,
  UserCredential,
  UserResponse,
  UserSpec,
} from '../../../proto/gen/swarm/users.ts';
import { validateFileName, validateStackName } from '../../admission/names.ts';
import {
  type ControlContext,
  now,
  requireObject,
  updateObject,
  writeObject,
  writeOnce,
} from '../../admission/write.ts';

/** The caller on a node's own sockets. A user of that name could pass for it in the audit log. */
const RESERVED_NAME = 'root';

/** Throws SWM_INVALID_ARGUMENT, and SWM_CONFLICT for a taken name. */
export async function createUser(
  context: ControlContext,
  { spec }: CreateUserRequest,
): Promise<UserResponse> {
  const user = await writeObject(context, 'user', (tx) => {
    validateUser(spec);
    validateExpiry(context, spec.expiresAt);
    checkLimit(LIMITS.users, 'Users', tx.count('user') + 1);
    const created: User = { id: newId(context.random), spec, credentials: [] };
    tx.create('user', created);
    return created;
  });
  return { user };
}

export async function updateUser(
  context: ControlContext,
  { userId: id, version, spec }: UpdateUserRequest,
): Promise<UserResponse> {
  const user = await updateObject(context, 'user', { id, version: version?.index ?? 0 }, (old) => {
    validateUser(spec);
    if (spec.annotations?.name !== old.spec?.annotations?.name) {
      throw invalid('a user cannot be renamed', 'Create another user, and remove this one.');
    }
    const isNewExpiry = spec.expiresAt?.getTime() !== old.spec?.expiresAt?.getTime();
    if (isNewExpiry) validateExpiry(context, spec.expiresAt);
    return { ...old, spec };
  });
  return { user };
}

export async function removeUser(
  context: ControlContext,
  { id }: { readonly id: string },
): Promise<object> {
  await writeOnce(context, (tx) => {
    tx.remove('user', id);
    return id;
  });
  return {};
}

/** Also drops the user's expired credentials, so that they do not count towards the limit. */
export function addCredential(
  context: ControlContext,
  { userId, credential }: AddCredentialRequest,
): Promise<UserResponse> {
  return changeCredentials(context, userId, (credentials) => {
    if (!credential) throw invalid('a credential is required');
    checkLimit(LIMITS.description, 'Description', credential.description.length);
    validateExpiry(context, credential.expiresAt);
    const createdAt = now(context);
    const live = credentials.filter(({ expiresAt }) => !expiresAt || expiresAt > createdAt);
    checkLimit(LIMITS.credentials, 'Credentials', live.length + 1);
    return [...live, { ...credential, createdAt }];
  });
}

export function revokeCredential(
  context: ControlContext,
  { userId, credentialId }: RevokeCredentialRequest,
): Promise<UserResponse> {
  return changeCredentials(context, userId, (credentials) => {
    const kept = credentials.filter(({ id }) => id !== credentialId);
    if (kept.length < credentials.length) return kept;
    throw new SwarmError('SWM_NOT_FOUND', `credential ${credentialId} not found`);
  });
}

async function changeCredentials(
  context: ControlContext,
  userId: string,
  change: (credentials: readonly UserCredential[]) => UserCredential[],
): Promise<UserResponse> {
  const user = await writeObject(context, 'user', (tx) => {
    const old = requireObject(tx, 'user', userId);
    const updated = { ...old, credentials: change(old.credentials) };
    tx.update('user', updated);
    return updated;
  });
  return { user };
}

function validateUser(spec: UserSpec | undefined): asserts spec is UserSpec {
  if (!spec) throw invalid('a user spec is required');
  if (validateFileName(spec.annotations).toLowerCase() === RESERVED_NAME) {
    throw invalid(`the name ${RESERVED_NAME} is reserved for callers on a node's own sockets`);
  }
  if (!ROLES.some((role) => role === spec.role)) {
    throw invalid(`invalid role "${spec.role}": use one of ${ROLES.join(', ')}`);
  }
  checkLimit(LIMITS.stacks, 'Stacks', spec.stacks.length);
  const unknown = spec.grants.find((name) => !GRANTS.some((grant) => grant === name));
  if (unknown !== undefined) throw invalid(`invalid grant "${unknown}": use ${GRANTS.join(', ')}`);
  const isSwarmWide = spec.role === 'admin' || (spec.role === 'viewer' && spec.grants.length === 0);
  if (spec.stacks.length > 0 && isSwarmWide) {
    throw invalid(
      `the role ${spec.role} applies to the whole swarm and cannot be limited to stacks`,
      'Leave out the stacks, or use the role operator or deployer, or a viewer with the grant logs.',
    );
  }
  for (const name of spec.stacks) validateStackName(name);
}

function validateExpiry(context: ControlContext, expiresAt: Date | undefined): void {
  if (!expiresAt) return;
  const seconds = Math.ceil((expiresAt.getTime() - context.clock.now()) / 1000);
  if (seconds <= 0) throw invalid(`ExpiresAt: ${expiresAt.toISOString()} is in the past`);
  checkLimit(LIMITS.lifetime, 'ExpiresAt', seconds);
}
