import { type Caller, isAllowed } from '../../../common/access.ts';
import { SwarmError } from '../../../common/errors.ts';
import { parseRouteName } from '../../../common/routes/address.ts';
import { routeName, wildcardOf } from '../../../common/routes/route.ts';
import { selectRoutes } from '../../../common/routes/select.ts';
import {
  claimOf,
  lacksRight,
  owningStack,
  owningStackOfTask,
  type ReadTx,
  routesOf,
  routesOfHost,
  type ServiceRoute,
} from '../../../manager/index.ts';
import type { AccessLogEntry } from '../../../netdriver/index.ts';

export interface LogScope {
  /** Undefined for all requests, also those that matched no route. */
  readonly routes: readonly string[] | undefined;
  readonly includes: (entry: AccessLogEntry) => boolean;
}

/**
 * The access log entries of `name`, or of all routes if it is empty, that the caller may read. `tx` must
 * follow the committed state. Throws SWM_NOT_FOUND and SWM_PERMISSION_DENIED.
 */
export function logScope(tx: ReadTx, name: string, caller: Caller | undefined): LogScope {
  const named = name === '' ? undefined : namedRoutes(tx, name);
  const nameOf = ({ route }: ServiceRoute) => routeName(route);
  if (!caller?.Stacks) return { routes: named?.map(nameOf), includes: () => true };
  const readable = (named ?? allRoutes(tx)).filter((route) => mayRead(caller, route));
  if (named && readable.length === 0)
    throw lacksRight(caller, 'logs', `read the access log of ${name}`);
  return { routes: readable.map(nameOf), includes: (entry) => isOwnEntry(tx, caller, entry) };
}

function allRoutes(tx: ReadTx): ServiceRoute[] {
  return tx
    .find('service', { hasRoutes: true })
    .flatMap((service) => routesOf(service.spec).map((route) => ({ route, service })));
}

function namedRoutes(tx: ReadTx, name: string): ServiceRoute[] {
  const address = parseRouteName(name);
  const candidates = [address.host, wildcardOf(address.host)]
    .flatMap((host) => routesOfHost(tx, host))
    .map((target) => ({ ...target, Host: target.route.host, Path: target.route.path }));
  const routes = selectRoutes(candidates, address);
  if (routes.length > 0) return routes;
  throw new SwarmError('SWM_NOT_FOUND', `route ${address.host}${address.path ?? ''} not found`, {
    hint: 'List the routes with "swarmctl route ls".',
  });
}

/** A route may pass between stacks, before or while its log is read. */
function isOwnEntry(tx: ReadTx, caller: Caller, { Route, TaskID, Time }: AccessLogEntry): boolean {
  const task = tx.get('task', TaskID);
  if (task) return isAllowed(caller, 'logs', owningStackOfTask(tx, task));
  const [host = ''] = Route.split('/', 1);
  const holder = routesOfHost(tx, host).find(({ route }) => routeName(route) === Route);
  if (!holder || !mayRead(caller, holder)) return false;
  return Date.parse(Time) >= (claimOf(holder).since?.getTime() ?? Infinity);
}

function mayRead(caller: Caller, { service }: ServiceRoute): boolean {
  return isAllowed(caller, 'logs', owningStack('service', service));
}
