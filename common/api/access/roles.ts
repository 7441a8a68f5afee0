// Callers of the API, and what their roles allow.

/** Each role has the rights of the one before it. */
export const ROLES = ['viewer', 'operator', 'deployer', 'admin'] as const;
export type Role = (typeof ROLES)[number];

/** The least role that has each right. */
const RIGHTS = {
  /** Objects, without secret data, environment values, join tokens or container files. */
  read: 'viewer',
  logs: 'operator',
  /** Scale, restart, rollback, and running a job now. */
  operate: 'operator',
  /** Creating, changing and removing workloads that reach neither a host nor another stack. */
  deploy: 'deployer',
  exec: 'deployer',
  /** Everything else: nodes, the swarm, users, the audit log, builds, host access. */
  admin: 'admin',
} as const satisfies Record<string, Role>;
export type Right = keyof typeof RIGHTS;

/** The rights that a user can be given besides those of its role. */
export const GRANTS = ['logs'] as const satisfies readonly Right[];
export type Grant = (typeof GRANTS)[number];

/** An authenticated client. `GET /whoami` returns it. */
export interface Caller {
  /** A user's name; `root` on the node's own sockets; `service:NAME` on a service's socket. */
  readonly Name: string;
  readonly Role: Role;
  readonly Grants?: readonly Grant[] | undefined;
  /** The stacks in which it has more than `read`; absent for all of them. */
  readonly Stacks?: readonly string[] | undefined;
  readonly Via: 'socket' | 'tls' | 'certificate' | 'token' | 'dashboard' | 'service';
}

/**
 * On a secret, config, network or volume: the stacks whose deployers may use it, separated by commas, or `*`.
 * Only an admin can set it.
 */
export const SHARED_LABEL = 'swarm.shared-with';

export function roleHas(role: Role, right: Right): boolean {
  return ROLES.indexOf(role) >= ROLES.indexOf(RIGHTS[right]);
}

/** Whether `caller` has `right` in any stack, by its role or by a grant. */
export function hasRight({ Role, Grants }: Caller, right: Right): boolean {
  return roleHas(Role, right) || (Grants?.some((grant) => grant === right) ?? false);
}

/** Whether `caller` has `right` on an object of `stack`, which is undefined for one outside any stack. */
export function isAllowed(caller: Caller, right: Right, stack: string | undefined): boolean {
  if (!hasRight(caller, right)) return false;
  if (right === 'read' || caller.Role === 'admin' || !caller.Stacks) return true;
  return stack !== undefined && caller.Stacks.includes(stack);
}
