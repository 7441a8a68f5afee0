import type { FastifyRequest } from 'fastify';
import type { Caller } from '../../common/api/access/roles.ts';
import { SwarmError } from '../../common/base/errors.ts';
import { type ControlApi, controlVia, encodeCaller, type ManagerApi } from '../../manager/index.ts';
import type { RequestOrigin } from '../../proto/gen/swarm/origin.ts';
import { callerOf, clientRequestOf } from './access/caller.ts';
import { changeRecordOf } from './audit/hook.ts';

/** The operations on behalf of a request's caller. Routes write only through this. */
export function controlFor(
  { control }: Pick<ManagerApi, 'control'>,
  request: FastifyRequest,
): ControlApi {
  return controlVia((name, message) => control[name](message, originOf(request)));
}

/** For a step that precedes the request's own change, and so gets its own audit record. */
export function stepOrigin(request: FastifyRequest, action: string): RequestOrigin {
  const origin = originOf(request);
  const { audit } = origin;
  return {
    ...origin,
    audit: audit && {
      ...audit,
      id: `${audit.id}-${action}`,
      action,
      detail: `for ${audit.action}`,
    },
  };
}

export function clientOf(request: FastifyRequest): Caller {
  const caller = callerOf(clientRequestOf(request.raw));
  if (!caller) throw new SwarmError('SWM_UNAUTHENTICATED', 'the request has no caller');
  return caller;
}

function originOf(request: FastifyRequest): RequestOrigin {
  const audit = changeRecordOf(clientRequestOf(request.raw));
  return { caller: encodeCaller(clientOf(request)), audit };
}
