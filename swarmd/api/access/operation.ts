import type { FastifyRequest } from 'fastify';
import type { Right } from '../../../common/api/access/roles.ts';
import { RequestSlot } from '../http/request-slot.ts';
import { ROUTE_TABLE, type RouteOptions } from './route-table.ts';

/** What a request asks for, according to the route table. */
export interface Operation extends RouteOptions {
  /** The key in the table. */
  readonly route: string;
  readonly right: Right;
  /** `service.update` */
  readonly action: string;
  /** `service` */
  readonly type: string;
  /** The object as the URL names it; '' if it names none. */
  readonly ref: string;
  readonly changes: boolean;
}

type Params = Record<string, string | undefined>;

/** The guard replaces the reference in `params`, so the first answer is kept. */
const operations = new RequestSlot<FastifyRequest, Operation>();

/** Works in any hook of both APIs. Undefined for a request that matches no declared route. */
export function operationOf(request: FastifyRequest): Operation | undefined {
  const known = operations.get(request);
  if (known || request.is404) return known;
  for (const [path, ref] of readings(request.routeOptions.url ?? '', request.params as Params)) {
    const route = `${request.method} ${path}`;
    const rule = ROUTE_TABLE[route];
    if (!rule) continue;
    const [right, action, options] = rule;
    const type = action.slice(0, action.indexOf('.'));
    const changes = !['GET', 'HEAD'].includes(request.method) && !options?.isSafe;
    const operation = { route, right, action, type, ref, changes, ...options };
    operations.set(request, operation);
    return operation;
  }
  return undefined;
}

/** Makes the handler act on the object that was judged, even if its name is given to another meanwhile. */
export function pinObject(request: FastifyRequest, { ref }: Operation, id: string): void {
  const params = request.params as Params;
  const key = ['id', 'name', '*'].find((name) => name in params) ?? 'id';
  params[key] = `${id}${params[key]?.slice(ref.length) ?? ''}`;
}

/** The table paths that a route pattern may stand for, each with its object. Names may have slashes. */
function readings(pattern: string, params: Params): [path: string, ref: string][] {
  const path = pattern.replace(/:\w+/g, '{id}');
  const [named, rest] = [params['id'] ?? params['name'], params['*']];
  if (rest === undefined) return [[path, named ?? '']];
  const stem = path.slice(0, -1);
  if (named !== undefined) return [[`${stem}${rest}`, named]];
  const slash = rest.lastIndexOf('/');
  return [
    [`${stem}{id}/${rest.slice(slash + 1)}`, rest.slice(0, Math.max(slash, 0))],
    [`${stem}{id}`, rest],
  ];
}
