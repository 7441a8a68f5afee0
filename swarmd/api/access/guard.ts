import type { FastifyInstance } from 'fastify';
import { hasRight, isAllowed } from '../../../common/api/access/roles.ts';
import { invalid, SwarmError } from '../../../common/base/errors.ts';
import { lacksRight, refuseViolations } from '../../../manager/index.ts';
import { responseFilter, setResponseFilter } from '../http/response-filter.ts';
import type { SwarmNodeApi } from '../node-api.ts';
import { type Access, restrict } from './access.ts';
import { callerOf } from './caller.ts';
import type { Engines } from './engines.ts';
import { type Operation, operationOf, pinObject } from './operation.ts';
import { redactor } from './redact.ts';
import { checkRequest } from './request-checks.ts';
import { findTarget, type Target } from './targets.ts';

/** Authorizes every request of `app` before its handler runs, and redacts the response. */
export function guardRoutes(app: FastifyInstance, node: SwarmNodeApi, engines: Engines): void {
  // Callbacks, so that an admin's request costs no promise.
  app.addHook('preHandler', (request, _reply, done) => {
    const caller = callerOf(request.raw);
    if (!caller) return done(new SwarmError('SWM_UNAUTHENTICATED', 'the request has no caller'));
    // The cluster API passes what it does not route to the node API, whose guard judges it.
    if (caller.Role === 'admin' || request.is404) return done();
    const access = { request, caller, node, engines };
    restrict(access);
    authorize(access).then(() => done(), done);
  });
  app.addHook('preSerialization', (request, reply, payload, done) => {
    const filter = responseFilter(request);
    done(null, filter && reply.statusCode < 400 ? filter(payload) : payload);
  });
}

async function authorize(access: Access): Promise<void> {
  const { caller, request } = access;
  const operation = operationOf(request);
  if (!operation) {
    throw lacksRight(caller, 'admin', `call ${request.method} ${request.routeOptions.url}`);
  }
  const { action, ref, right, redact } = operation;
  const what = `run ${action}${ref && ` on ${ref}`}`;
  if (!hasRight(caller, right)) throw lacksRight(caller, right, what);
  refuseAmbiguousUrl(request.url, operation);
  const filter = redact && redactor(redact, access, ref);
  if (filter) setResponseFilter(request, filter);
  if (right === 'read') return;

  let target: Target | undefined;
  if (!operation.anyStack) {
    target = await findTarget(access, operation);
    if (!isAllowed(caller, right, target.stack)) throw lacksRight(caller, right, what);
    if (target.restriction) refuseViolations(caller, what, [target.restriction]);
    if (target.id !== undefined) pinObject(request, operation, target.id);
  }
  refuseViolations(caller, what, await checkRequest(access, operation, target));
}

/** A manager rebuilds the URL that it proxies, and the node must read it as the guard does. */
function refuseAmbiguousUrl(url: string, { ref, route }: Operation): void {
  // The router starts the query at a "#", where other parsers start a fragment.
  if (url.split('?', 1)[0]?.includes('#')) throw invalid('the path of the URL contains "#"');
  // In a decoded name, these would select another route.
  if (/[?#%]/.test(ref)) throw invalid('a name in the URL contains "?", "#" or "%"');
  // The image routes would take their names from the query, and `NODE/` would select that node's list.
  const isEmpty = ref === '' || ref.endsWith('/');
  if (isEmpty && route.includes('{id}')) throw invalid('a name in the URL is empty');
}
