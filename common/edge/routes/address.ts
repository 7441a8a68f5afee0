import { domainToASCII } from 'node:url';
import { invalid } from '../../base/errors.ts';
import { elide } from '../../base/text.ts';
import { checkLimit } from '../../limits/limit.ts';
import { ROUTE_LIMITS } from '../../limits/routes.ts';

const LABEL = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/;
/** `domainToASCII` would decode, drop or stop at other ASCII characters. */
const WRITTEN_HOST = /^[a-zA-Z0-9.\-\P{ASCII}]+$/u;
const WRITTEN_PATH = /^([\w\-.~@:+=!$&'()*/\P{ASCII}]|%[0-9a-fA-F]{2})*$/u;
/** Without the separators of the label. */
const WRITTEN_QUERY = /^([\w\-.~@:+=!$&'()*/?[\]]|%[0-9a-fA-F]{2})*$/;
/** The proxy matches decoded paths, so a character must have only one spelling. */
const UNESCAPED = /^[\w\-.~@:+=!$&'()]$/;
const SCHEME = /^https?:\/\//i;

export function quoted(text: string): string {
  return JSON.stringify(elide(text, 100));
}

/** Lower-case ASCII without a trailing dot. A leading `*.` is kept. */
export function normalizeHost(text: string): string {
  checkLimit(ROUTE_LIMITS.host, 'host', text.replace(/\.$/, '').length);
  const wildcard = text.startsWith('*.') ? '*.' : '';
  const written = text.slice(wildcard.length);
  const name = WRITTEN_HOST.test(written) ? domainToASCII(written).replace(/\.$/, '') : '';
  if (/^[\d.]+$/.test(name) || text.startsWith('[')) {
    throw invalid(
      `${quoted(text)} is an IP address, not a host name`,
      'Use a name such as shop.example.com or shop.localhost, or publish a port.',
    );
  }
  if (!name.split('.').every((label) => LABEL.test(label))) {
    throw invalid(
      `${quoted(text)} is not a host name`,
      'Use letters, digits, hyphens and dots, without a scheme, port or path: shop.example.com.',
    );
  }
  checkLimit(ROUTE_LIMITS.host, 'host', wildcard.length + name.length);
  return wildcard + name;
}

/** Minimally percent-encoded, without empty segments or a trailing slash. */
export function normalizePath(text: string): string {
  checkLimit(ROUTE_LIMITS.path, 'path', text.length);
  const refuse = (problem: string, hint: string) =>
    invalid(`path ${quoted(text)} ${problem}`, hint);
  if (!text.startsWith('/')) throw refuse('does not start with "/"', 'Write it as /api.');
  if (/[?#]/.test(text)) throw refuse('has a query or fragment', 'Routes match only the path.');
  if (text.includes('*'))
    throw refuse('has a wildcard', 'A path is a prefix: /api matches /api/a.');
  if (!WRITTEN_PATH.test(text) || /\p{Surrogate}/u.test(text)) {
    throw refuse('has an invalid character', 'Percent-encode it: a space is %20.');
  }
  if (/%(2f|3b|5c|[01][0-9a-f]|7f)/i.test(text)) {
    throw refuse(
      'has an encoded slash, semicolon or control character',
      'End the prefix before it.',
    );
  }
  const segments = text
    .replace(/\P{ASCII}+/gu, encodeURIComponent)
    .replace(/%../g, normalizeEscape)
    .split('/')
    .filter(Boolean);
  if (segments.some((segment) => segment === '.' || segment === '..')) {
    throw refuse('has a dot segment', 'Remove "." and "..".');
  }
  const path = `/${segments.join('/')}`;
  checkLimit(ROUTE_LIMITS.path, 'path', path.length);
  return path;
}

/** Like a prefix, but with its query and trailing slash, which matter to an application. */
export function normalizeCheckPath(text: string): string {
  checkLimit(ROUTE_LIMITS.check, 'check', text.length);
  const [, path, query = ''] = /^(\/[^?#*]*)(\?[^#]*)?$/.exec(text) ?? [];
  if (!path) {
    throw invalid(
      `check ${quoted(text)} is not a path`,
      'Write it as /health or /health?full=1, without a host, wildcard or fragment.',
    );
  }
  if (!WRITTEN_QUERY.test(query)) {
    throw invalid(
      `check ${quoted(text)} has an invalid character in its query`,
      'Percent-encode it: a space is %20, and a comma %2C.',
    );
  }
  const prefix = normalizePath(path);
  const normal = prefix + (prefix !== '/' && path.endsWith('/') ? '/' : '') + query;
  checkLimit(ROUTE_LIMITS.check, 'check', normal.length);
  return normal;
}

/** Parses `HOST[/PATH]` or a URL, whose port and query are ignored. */
export function parseRouteName(text: string): { host: string; path?: string } {
  const [, authority = '', path] = /^([^/?#]*)(\/[^?#]*)?/.exec(text.replace(SCHEME, '')) ?? [];
  const host = normalizeHost(authority.replace(/:\d+$/, ''));
  return path === undefined ? { host } : { host, path: normalizePath(path) };
}

function normalizeEscape(sequence: string): string {
  const character = String.fromCharCode(Number.parseInt(sequence.slice(1), 16));
  return UNESCAPED.test(character) ? character : sequence.toUpperCase();
}
