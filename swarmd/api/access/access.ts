import type { FastifyRequest } from 'fastify';
import type { Caller } from '../../../common/api/access/roles.ts';
import type { SwarmNodeApi } from '../node-api.ts';
import type { Engines } from './engines.ts';

/** A request of a caller who is not an admin. */
export interface Access {
  readonly request: FastifyRequest;
  readonly caller: Caller;
  readonly node: SwarmNodeApi;
  readonly engines: Engines;
}

const accesses = new WeakMap<FastifyRequest, Access>();

export function restrict(access: Access): void {
  accesses.set(access.request, access);
}

/** Undefined for an admin, to whom no policy applies. */
export function restrictedAccess(request: FastifyRequest): Access | undefined {
  return accesses.get(request);
}
