import type { FastifyRequest } from 'fastify';
import { type Caller, type Right, ROLES, roleHas } from '../../../common/access.ts';
import { SwarmError } from '../../../common/errors.ts';
import type { Scope, Subject } from '../../../manager/index.ts';
import { declaredVolumes, mountsNamedVolume, stackNames } from '../../../manager/index.ts';
import { requireManager } from '../guards.ts';
import type { SwarmNodeApi } from '../node-api.ts';
import type { Engines } from './engines.ts';

/** A request of a caller who is not an admin. */
export interface Access {
  readonly request: FastifyRequest;
  readonly caller: Caller;
  readonly node: SwarmNodeApi;
  readonly engines: Engines;
}

const VIOLATIONS_SHOWN = 5;

const accesses = new WeakMap<FastifyRequest, Access>();

export function restrict(access: Access): void {
  accesses.set(access.request, access);
}

/** Undefined for an admin, to whom no policy applies. */
export function restrictedAccess(request: FastifyRequest): Access | undefined {
  return accesses.get(request);
}

/** Gathers what the policy needs to judge `subjects`. Nodes are asked only about named volumes. */
export async function scopeFor(access: Access, subjects: readonly Subject[]): Promise<Scope> {
  const { caller, engines, node, request } = access;
  const hasVolumes = subjects.some(mountsNamedVolume);
  const existing = hasVolumes ? await engines.volumes(request) : [];
  return requireManager(node).read((tx) => ({
    tx,
    caller,
    stacks: stackNames(tx),
    volumes: hasVolumes ? [...existing, ...declaredVolumes(tx)] : [],
  }));
}

/** Throws SWM_PERMISSION_DENIED if there are any. `what` follows "may not". */
export function refuseViolations(
  caller: Caller,
  what: string,
  violations: readonly string[],
): void {
  const all = [...new Set(violations)];
  if (all.length === 0) return;
  const more = all.length > VIOLATIONS_SHOWN ? [`and ${all.length - VIOLATIONS_SHOWN} more`] : [];
  const reasons = [...all.slice(0, VIOLATIONS_SHOWN), ...more].join('; ');
  throw denied(caller, `${what}: ${reasons}`, 'Only an admin may do that.');
}

/** The error for a caller who lacks `right`, or lacks it in the object's stack. */
export function lacksRight(caller: Caller, right: Right, what: string): SwarmError {
  const hint = roleHas(caller.Role, right)
    ? `The role applies only in these stacks: ${caller.Stacks?.join(', ') || 'none'}.`
    : `That needs the role ${ROLES.find((role) => roleHas(role, right))}.`;
  return denied(caller, what, hint);
}

function denied({ Name, Role }: Caller, what: string, hint: string): SwarmError {
  const message = `permission denied: ${Name} (${Role}) may not ${what}`;
  return new SwarmError('SWM_PERMISSION_DENIED', message, { hint });
}
