import { isSwarmError, SwarmError } from '../../../../common/base/errors.ts';
import { closestWord } from '../../../../common/base/spelling.ts';
import { normalizePath, parseRouteName } from '../../../../common/edge/routes/address.ts';
import { wildcardOf } from '../../../../common/edge/routes/route.ts';
import { ROUTE_LIMITS } from '../../../../common/limits/routes.ts';
import { forAnyService } from '../../../../common/remedies/settings.ts';
import { routedHosts, routesOfHost } from '../../../model/routes/hosts.ts';
import type { ReadTx } from '../../../store/types.ts';

/** Bounds the edit distances of one suggestion, each of which costs the square of the length. */
const COMPARED_CELLS = 2_000_000;

export interface HostTarget {
  readonly type: 'host';
  readonly host: string;
  /** The host of the routes: `host`, or the wildcard that matches it. */
  readonly routedHost: string;
  /** Of a request. Without it, all routes of the host are meant. */
  readonly path: string | undefined;
}

/**
 * The routed host of `HOST[/PATH]` or a URL. Throws SWM_NOT_FOUND for a host without a route. Unless
 * `isHost`, undefined for a name that is probably not meant as a host.
 */
export function resolveHost(tx: ReadTx, ref: string, isHost: boolean): HostTarget | undefined {
  const [, scheme, authority = '', path] =
    /^([a-z]+:\/\/)?(?:[^/?#]*@)?([^/?#]*)(\/[^?#]*)?/i.exec(ref.trim()) ?? [];
  const isCertain = isHost || scheme !== undefined;
  const parse = () => parseRouteName(authority).host;
  const host = isCertain ? parse() : unlessInvalid(parse);
  if (!host) return undefined;
  const routedHost = [host, wildcardOf(host)].find((one) => routesOfHost(tx, one).length > 0);
  if (routedHost) return { type: 'host', host, routedHost, path: path && routablePrefix(path) };
  if (!isCertain && !host.includes('.')) return undefined;
  const others = isCertain ? '' : `, and no such service, task or node: ${ref}`;
  const closest = closestHost(host, [...routedHosts(tx)].sort());
  throw new SwarmError('SWM_NOT_FOUND', `no route for host ${host}${others}`, {
    hint: `${closest ? `Did you mean ${closest}? ` : ''}${addRouteAdvice(host)}`,
  });
}

export function addRouteAdvice(name: string): string {
  return `To add a route: ${forAnyService('routes', `${name}:PORT`)}.`;
}

/** A request may have segments that no route can have; only those before them select a route. */
function routablePrefix(path: string): string {
  const { pathname } = new URL(`http://host${path}`);
  let prefix = '';
  for (const segment of pathname.split('/').filter(Boolean).slice(0, ROUTE_LIMITS.path.max)) {
    const longer = unlessInvalid(() => normalizePath(`${prefix}/${segment}`));
    if (!longer) break;
    prefix = longer;
  }
  return prefix || '/';
}

/** A misspelling, a parent or subdomain such as `www`, or the same name in another domain. */
function closestHost(host: string, hosts: readonly string[]): string | undefined {
  return (
    closestWord(host, hosts.slice(0, COMPARED_CELLS / host.length ** 2)) ??
    hosts.find((other) => host.endsWith(`.${other}`) || other.endsWith(`.${host}`)) ??
    hosts.find((other) => other.split('.')[0] === host.split('.')[0])
  );
}

function unlessInvalid(parse: () => string): string | undefined {
  try {
    return parse();
  } catch (error) {
    if (isSwarmError(error)) return undefined;
    throw error;
  }
}
