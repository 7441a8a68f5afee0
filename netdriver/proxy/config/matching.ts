import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import type { Route } from '../../../common/routes/route.ts';
import { FILES, literal, respond } from './syntax.ts';

// A request finds its backend with at most three tree lookups, however many routes there are.
// The host map gives a backend if the host's only route is `/`, and otherwise a key into the path map.

/** The value in the host map for a host with path routes. */
export function pathsKey(host: string): string {
  return `@${host}/`;
}

/** Decoded, so that every spelling matches; the final slash makes the segment boundary. */
export function pathKey(host: string, path: string): string {
  const decoded = Buffer.from(`/${path.slice(0, ROUTE_LIMITS.path.max)}/`)
    .toString('latin1')
    .replace(/%([0-9a-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)))
    .replace(/\/+/g, '/');
  return pathsKey(host) + Buffer.from(decoded, 'latin1').toString('hex').toUpperCase();
}

/**
 * Frontend rules that set `txn.backend`. Servers disagree on what `//`, `%2F`, `\` and `;` mean, so
 * the lookup reads them as the most lenient server would, and `prefixRules` removes the ambiguity.
 */
export function matchingRules(directory: string): string[] {
  const hosts = `map_str(${directory}/${FILES.hosts})`;
  return [
    `http-request set-var(txn.backend) var(txn.host),${hosts}`,
    `http-request set-var(txn.backend) 'var(txn.host),regsub("^[^.]+",*),${hosts}' unless { var(txn.backend) -m found }`,
    'acl has_paths var(txn.backend) -m beg @',
    'acl unusual var(req.unusual) -m found',
    String.raw`acl has_dot_segment var(txn.path) -m reg -i '/(\.|%2e){1,2}(/|$)'`,
    String.raw`http-request set-var(req.unusual) bool(1) if has_paths { path -m reg '[%;#\\]|/[/.]' }`,
    `${respond(400)} if unusual { path -m reg -i '#|%00|%(?![0-9a-f]{2})' }`,
    'http-request set-path %[path,regsub(%2e,.,gi)] if unusual has_dot_segment',
    String.raw`http-request replace-path '^(.*/\.\.?)$' '\1/' if unusual has_dot_segment`,
    'http-request normalize-uri path-strip-dot if unusual has_dot_segment',
    'http-request normalize-uri path-strip-dotdot full if unusual has_dot_segment',
    'http-request set-var(req.key) path,concat(/) if has_paths',
    String.raw`http-request set-var(req.key) 'var(req.key),url_dec,regsub("\x5c",/,g)' if unusual`,
    `${respond(400)} if unusual { var(req.key) -m reg '/[.][.]?[/;]' }`,
    `${respond(400)} if unusual { path -m reg -i '(;|%3b)[^/]*(%2f|%5c|\\x5c).*/' }`,
    `http-request set-var(req.key) 'var(req.key),regsub(";[^/]*",,g),regsub(//+,/,g)' if unusual`,
    `http-request set-var(req.key) var(req.key),bytes(0,${ROUTE_LIMITS.path.max + 1}),hex if has_paths`,
    `http-request set-var(txn.backend) var(txn.backend),concat(,req.key),map_beg(${directory}/${FILES.paths},not_found) if has_paths`,
  ];
}

/** Backend rules after which the path starts with the prefix as the route spells it, or lacks it. */
export function prefixRules({ path, stripPrefix }: Route): string[] {
  if (path === '/') return [];
  const depth = path.split('/').length - 1;
  const prefix = `^(?:/+[^/]++){${depth}}`;
  const isUnusual = '{ var(req.unusual) -m found }';
  const ambiguous = String.raw`^(?:/+[^/]++){0,${depth - 1}}/+[^/]*(?:[;\\]|%2f|%3b|%5c)`;
  const refusal = `${respond(400)} if ${isUnusual} { path -m reg -i '${ambiguous}' }`;
  if (!stripPrefix) {
    return [
      refusal,
      `http-request replace-path '${prefix}(.*)' ${literal(path)}'\\1' if ${isUnusual}`,
    ];
  }
  return [
    refusal,
    `http-request replace-path '${prefix}/*(.*)' '/\\1'`,
    `http-request set-header x-forwarded-prefix ${literal(path)}`,
  ];
}
