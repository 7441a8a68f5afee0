import type { RouteTarget } from '../../../../common/edge/routes/target.ts';
import { ROUTE_LIMITS } from '../../../../common/limits/routes.ts';
import { FILES, literal, respond, when } from '../syntax.ts';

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
export function matchingRules(directory: string, hasPaths: boolean): string[] {
  const hosts = `map_str(${directory}/${FILES.hosts})`;
  return [
    `http-request set-var(txn.backend) var(txn.host),${hosts}`,
    `http-request set-var(txn.backend) 'var(txn.host),regsub("^[^.]+",*),${hosts}' unless { var(txn.backend) -m found }`,
    ...(hasPaths ? pathRules(directory) : []),
  ];
}

function pathRules(directory: string): string[] {
  return [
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

/** Backend rules after which the path starts with the prefix as the route spells it, less what `target` strips. */
export function prefixRules(path: string, target: RouteTarget): string[] {
  if (path === '/') return [];
  const { strippedPrefix, rewritesRedirects } = target;
  const isUnusual = '{ var(req.unusual) -m found }';
  const ambiguous = String.raw`^(?:/+[^/]++){0,${depthOf(path) - 1}}/+[^/]*(?:[;\\]|%2f|%3b|%5c)`;
  return [
    `${respond(400)} if ${isUnusual} { path -m reg -i '${ambiguous}' }`,
    ...when(
      strippedPrefix !== path,
      `http-request replace-path '${segmentsOf(path)}(.*)' ${literal(path)}'\\1' if ${isUnusual}`,
    ),
    ...when(rewritesRedirects, ...slashRules(strippedPrefix)),
    ...when(
      strippedPrefix,
      `http-request replace-path '${segmentsOf(strippedPrefix)}/*(.*)' '/\\1'`,
      `http-request set-header x-forwarded-prefix ${literal(strippedPrefix)}`,
    ),
    ...when(rewritesRedirects, ...locationRules(strippedPrefix)),
  ];
}

function depthOf(prefix: string): number {
  return prefix.split('/').length - 1;
}

/** Matches as many segments as `prefix` has. */
function segmentsOf(prefix: string): string {
  return `^(?:/+[^/]++){${depthOf(prefix)}}`;
}

/** Without the slash, a page's relative links would lead out of the prefix. */
function slashRules(prefix: string): string[] {
  const redirect = `http-request redirect code 308 location ${literal(prefix)}/`;
  const isBare = `{ path -m reg '${segmentsOf(prefix)}$' }`;
  return [`${redirect}?%[query] if ${isBare} { query -m len gt 0 }`, `${redirect} if ${isBare}`];
}

/** A `Location` that has the prefix is that of an application that reads `X-Forwarded-Prefix`. */
function locationRules(prefix: string): string[] {
  const escaped = Buffer.from(prefix).toString('hex').replace(/../g, '\\x$&');
  return [
    // Web servers add a directory's slash with an absolute URL, which has their own scheme and port.
    'http-request set-var(txn.directory) path,concat(/)',
    'http-request set-var(txn.directory) var(txn.host),concat(,txn.directory)',
    String.raw`http-response set-var(res.directory) 'res.fhdr(location),regsub("^https?://([^/:]+)(:[0-9]+)?([^?]*).*","\1\3")'`,
    String.raw`http-response replace-header location '^https?://[^/]+(/(?!/).*)' '\1' if { var(res.directory),strcmp(txn.directory) eq 0 }`,
    `http-response replace-header location '^(?!//|${escaped}(?:[/?#]|$))(/.*)' ${literal(prefix)}'\\1'`,
  ];
}
