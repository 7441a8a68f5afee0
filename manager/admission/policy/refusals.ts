// The errors of the policy. `what` follows "may not".

import {
  type Caller,
  GRANTS,
  hasRight,
  isAllowed,
  type Right,
  ROLES,
  roleHas,
} from '../../../common/api/access/roles.ts';
import { forbidden, type SwarmError } from '../../../common/base/errors.ts';

const VIOLATIONS_SHOWN = 5;

/** Throws SWM_PERMISSION_DENIED if there are any. */
export function refuseViolations(caller: Caller, what: string, violations: Iterable<string>): void {
  const all = [...new Set(violations)];
  if (all.length === 0) return;
  const more = all.length > VIOLATIONS_SHOWN ? [`and ${all.length - VIOLATIONS_SHOWN} more`] : [];
  const reasons = [...all.slice(0, VIOLATIONS_SHOWN), ...more].join('; ');
  throw denied(caller, `${what}: ${reasons}`, 'Change the request, or ask an admin.');
}

export function requireRight(
  caller: Caller,
  right: Right,
  stack: string | undefined,
  what: string,
): void {
  if (!isAllowed(caller, right, stack)) throw lacksRight(caller, right, what);
}

/** The error for a caller who lacks `right`, or lacks it in the object's stack. */
export function lacksRight(caller: Caller, right: Right, what: string): SwarmError {
  if (hasRight(caller, right)) {
    const source = roleHas(caller.Role, right) ? 'role' : `grant ${right}`;
    const stacks = caller.Stacks?.join(', ') || 'none';
    return denied(caller, what, `The ${source} applies only to what these stacks own: ${stacks}.`);
  }
  const role = `That needs the role ${ROLES.find((each) => roleHas(each, right))}`;
  const isUser = caller.Via !== 'service' && caller.Name !== 'root';
  if (!isUser || !GRANTS.some((grant) => grant === right)) return denied(caller, what, `${role}.`);
  const remedy = `swarmctl user update ${caller.Name} --grant-add ${right}`;
  return denied(caller, what, `${role}, or the grant ${right}. An admin adds it with "${remedy}".`);
}

function denied({ Name, Role }: Caller, what: string, hint: string): SwarmError {
  const message = `permission denied: ${Name} (${Role}) may not ${what}`;
  return forbidden(message, hint);
}
