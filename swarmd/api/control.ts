import type { FastifyRequest } from 'fastify';
import { SwarmError } from '../../common/errors.ts';
import { type ControlApi, controlVia, encodeCaller, type ManagerApi } from '../../manager/index.ts';
import type { RequestOrigin } from '../../proto/gen/swarm/origin.ts';
import { callerOf } from './access/caller.ts';

/** The operations on behalf of a request's caller. Routes write only through this. */
export function controlFor(
  { control }: Pick<ManagerApi, 'control'>,
  request: FastifyRequest,
): ControlApi {
  return controlVia((name, message) => control[name](message, originOf(request)));
}

function originOf(request: FastifyRequest): RequestOrigin {
  const caller = callerOf(request.raw);
  if (!caller) throw new SwarmError('SWM_UNAUTHENTICATED', 'the request has no caller');
  return { caller: encodeCaller(caller) };
}
