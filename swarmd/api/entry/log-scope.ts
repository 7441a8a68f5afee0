import { type Caller, isAllowed } from '../../../common/api/access/roles.ts';
import { SwarmError } from '../../../common/base/errors.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { parseRouteName } from '../../../common/edge/routes/address.ts';
import { routeName, wildcardOf } from '../../../common/edge/routes/route.ts';
import { selectRoutes } from '../../../common/edge/routes/select.ts';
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
  /** The hosts whose requests without a route are included too. */
  readonly hosts: readonly string[] | undefined;
  readonly includes: (entry: AccessLogEntry) => boolean;
}

/**
 * The access log entries of `name`, or of all routes if it is empty, that the caller may read. `tx` must
 * follow the committed state. Throws SWM_NOT_FOUND and SWM_PERMISSION_DENIED.
 */
export function logScope(tx: ReadTx, name: string, caller: Caller | undefined): LogScope {
  const named = name === '' ? undefined : namedRoutes(tx, name);
  const nameOf = ({ route }: ServiceRoute) => routeName(route);
  if (!caller?.Stacks)
    return {
      routes: named?.map(nameOf),
      hosts: named && wholeHosts(tx, named),
      includes: () => true,
    };
  const readable = (named ?? allRoutes(tx)).filter((route) => mayRead(caller, route));
  if (named && readable.length === 0)
    throw lacksRight(caller, 'logs', `read the access log of ${name}`);
  return {
    routes: readable.map(nameOf),
    hosts: wholeHosts(tx, readable),
    includes: (entry) => isOwnEntry(tx, caller, entry),
  };
}

/** The hosts that have no route besides `routes`: a request without a route may have been meant for any. */
function wholeHosts(tx: ReadTx, routes: readonly ServiceRoute[]): string[] {
  return [...groupBy(routes, ({ route }) => route.host)]
    .filter(([host, own]) => own.length >= routesOfHost(tx, host).length)
    .map(([host]) => host);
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
function isOwnEntry(tx: ReadTx, caller: Caller, entry: AccessLogEntry): boolean {
  const { Route, Host, TaskID, Time } = entry;
  const task = tx.get('task', TaskID);
  if (task) return isAllowed(caller, 'logs', owningStackOfTask(tx, task));
  const [host = ''] = Route.split('/', 1);
  const holders = Route
    ? routesOfHost(tx, host).filter(({ route }) => routeName(route) === Route)
    : routesServing(tx, Host);
  const isOwn = (holder: ServiceRoute) =>
    mayRead(caller, holder) && Date.parse(Time) >= (claimOf(holder).since?.getTime() ?? Infinity);
  return holders.length > 0 && holders.every(isOwn);
}

function routesServing(tx: ReadTx, host: string): readonly ServiceRoute[] {
  const own = routesOfHost(tx, host);
  return own.length > 0 ? own : routesOfHost(tx, wildcardOf(host));
}

function mayRead(caller: Caller, { service }: ServiceRoute): boolean {
  return isAllowed(caller, 'logs', owningStack('service', service));
}
