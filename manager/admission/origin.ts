import type { Caller } from '../../common/api/access/roles.ts';
import type { RequestCaller, RequestOrigin } from '../../proto/gen/swarm/origin.ts';

export function encodeCaller({ Name, Role, Via, Stacks }: Caller): RequestCaller {
  return { name: Name, role: Role, via: Via, hasAllStacks: !Stacks, stacks: [...(Stacks ?? [])] };
}

/** The caller to whom the policy applies; undefined for an admin, and for a manager's own writes. */
export function restrictedCaller(origin: RequestOrigin | undefined): Caller | undefined {
  if (!origin?.caller || origin.caller.role === 'admin') return undefined;
  return decodeCaller(origin.caller);
}

export function decodeCaller({ name, role, via, hasAllStacks, stacks }: RequestCaller): Caller {
  return { Name: name, Role: role, Via: via, Stacks: hasAllStacks ? undefined : stacks } as Caller;
}
