import { invalid } from '../../base/errors.ts';
import { closestWord } from '../../base/spelling.ts';
import { splitPair } from '../../base/text.ts';
import { checkLimit } from '../../limits/limit.ts';
import { ROUTE_LIMITS } from '../../limits/routes.ts';
import { normalizeCheckPath, normalizeHost, normalizePath, quoted } from './address.ts';
import { matchesPath, type Route, routeName, splitRoutes, TLS_MODES } from './route.ts';
import { PROTOCOLS, protocolFields } from './target.ts';
import {
  bodyBytesOf,
  cookieNameOf,
  flagOf,
  millisecondsOf,
  oneOf,
  portOf,
  secretNameOf,
  sourceRangeOf,
  switchOf,
} from './values.ts';

type Field = readonly [key: string, value: string];

const DEFAULT_COOKIE = 'swarm_task';
const DEFAULT_HSTS_SECONDS = 365 * 86_400;
const FORMS =
  'Write HOST[/PATH]:PORT or host=HOST,port=PORT, with the port that the container listens on.';

const BLANK: Route = {
  host: '',
  path: '/',
  port: 0,
  tls: '',
  cert: undefined,
  h2c: false,
  stripPrefix: false,
  redirect: '',
  timeoutMs: 0,
  idleTimeoutMs: 0,
  maxBodyBytes: 0,
  stickyCookie: '',
  allow: [],
  basicAuth: undefined,
  hstsSeconds: 0,
};

const OPTIONS: Readonly<Record<string, (value: string, route: Route) => Partial<Route>>> = {
  host: (value) => ({ host: normalizeHost(value) }),
  path: (value) => ({ path: normalizePath(value) }),
  port: (value) => ({ port: portOf(value) }),
  tls: (value) => ({ tls: oneOf('tls', value, TLS_MODES) }),
  cert: (value) => ({ cert: { name: secretNameOf('cert', value), id: '' } }),
  protocol: (value) =>
    protocolFields(oneOf('protocol', value, [...PROTOCOLS, 'grpc']).replace('grpc', 'h2c')),
  'strip-prefix': (value) => ({ stripPrefix: flagOf('strip-prefix', value) }),
  'rewrite-redirects': (value) =>
    flagOf('rewrite-redirects', value) ? { rewritesRedirects: true } : {},
  redirect: (value) => ({ redirect: normalizeHost(value) }),
  timeout: (value) => ({ timeoutMs: millisecondsOf('timeout', value, ROUTE_LIMITS.timeout) }),
  'idle-timeout': (value) => ({
    idleTimeoutMs: millisecondsOf('idle-timeout', value, ROUTE_LIMITS.timeout),
  }),
  'max-body': (value) => ({ maxBodyBytes: bodyBytesOf(value) }),
  sticky: (value) => {
    const isOn = switchOf(value);
    if (isOn === undefined) return { stickyCookie: cookieNameOf(value) };
    return { stickyCookie: isOn ? DEFAULT_COOKIE : '' };
  },
  allow: (value, { allow }) => {
    checkLimit(ROUTE_LIMITS.ranges, 'allow', allow.length + 1);
    return { allow: [...allow, sourceRangeOf('allow', value)] };
  },
  'basic-auth': (value) => ({ basicAuth: { name: secretNameOf('basic-auth', value), id: '' } }),
  hsts: (value) => {
    const isOn = switchOf(value);
    if (isOn !== undefined) return { hstsSeconds: isOn ? DEFAULT_HSTS_SECONDS : 0 };
    return { hstsSeconds: Math.ceil(millisecondsOf('hsts', value, ROUTE_LIMITS.hsts) / 1_000) };
  },
  check: (value) => ({ checkPath: normalizeCheckPath(value) }),
};

export const ROUTE_KEYS: readonly string[] = Object.keys(OPTIONS);

/** Parses the label `swarm.routes`. Secrets have no ID yet. */
export function parseRoutes(label: string): Route[] {
  const texts = splitRoutes(label);
  checkLimit(ROUTE_LIMITS.perService, 'routes', texts.length);
  const routes = texts.map(parseRoute);
  const repeated = routes.map(routeName).find((name, i, names) => names.indexOf(name) < i);
  if (repeated) throw invalid(`route ${repeated} is given twice`, 'Give each a path of its own.');
  return routes;
}

/** Parses `HOST[/PATH]:PORT[,key=value…]` or `key=value,…`. */
export function parseRoute(text: string): Route {
  const [first = '', ...rest] = text
    .split(',')
    .map((field) => field.trim())
    .filter(Boolean);
  const isOption = /^[\w-]+=/.test(first) || ROUTE_KEYS.includes(first);
  return routeFromFields([
    ...(isOption ? [splitPair(first)] : shortFields(first)),
    ...rest.map(splitPair),
  ]);
}

export function routeFromFields(fields: readonly Field[]): Route {
  let route = BLANK;
  const seen = new Set<string>();
  for (const [written, value] of fields) {
    const key = written.toLowerCase().replaceAll('_', '-');
    const parse = Object.hasOwn(OPTIONS, key) ? OPTIONS[key] : undefined;
    if (!parse) throw invalid(`unknown route option ${quoted(written)}`, optionHint(key));
    if (seen.has(key) && key !== 'allow') throw invalid(`route option ${key} is given twice`);
    seen.add(key);
    route = { ...route, ...parse(value, route) };
  }
  if (!route.host) throw invalid('a route needs a host', FORMS);
  if (route.cert && !route.tls) route = { ...route, tls: 'secret' };
  const [problem, hint] =
    tlsProblem(route) ?? targetProblem(route) ?? prefixProblem(route) ?? checkProblem(route) ?? [];
  if (problem) throw invalid(`route ${routeName(route)} ${problem}`, hint);
  return route;
}

function shortFields(text: string): Field[] {
  if (/^\d*$/.test(text)) return [];
  const scheme = /^[a-z]+:\/\//i.exec(text)?.[0] ?? '';
  const [, host = '', early, path, late] =
    /^(\[[^\]]*\]|[^:/]*)(?::([^/]*))?(?:(\/.*?)(?::(\d+))?)?$/s.exec(text.slice(scheme.length)) ??
    [];
  const port = early ?? late;
  // A URL's port is the public one, so guessing would send requests to the wrong port.
  if (scheme) {
    const prefix = normalizePath(path?.replace(/[?#].*/s, '') ?? '/');
    const name = routeName({ host: normalizeHost(host), path: prefix });
    throw invalid(
      'a route is not a URL',
      `Write ${name}:PORT, with the port that the container listens on.`,
    );
  }
  if (early && /^\/(tcp|udp|https?)$/.test(path ?? '')) {
    throw invalid(`a route's port takes no suffix ${path}`, FORMS);
  }
  if (early && late) throw invalid(`route ${quoted(text)} has two ports`, FORMS);
  return Object.entries({ host, path, port }).filter(
    (field): field is [string, string] => field[1] !== undefined,
  );
}

function optionHint(key: string): string {
  if (/^[\da-f]*[.:][\da-f.:]*(\/\d+)?$/.test(key)) return 'Repeat allow= for each range.';
  if (key.includes('.')) return 'Give each route separately; in a label, separate them by spaces.';
  const closest = closestWord(key, ROUTE_KEYS);
  return closest ? `Did you mean ${closest}?` : `The options are ${ROUTE_KEYS.join(', ')}.`;
}

type Problem = readonly [problem: string, hint: string] | undefined;

function tlsProblem({ tls, cert, hstsSeconds }: Route): Problem {
  if (tls === 'secret' && !cert) return ['has tls=secret without a secret', 'Add cert=SECRET.'];
  if (tls !== 'secret' && cert) return [`has both cert and tls=${tls}`, 'Remove one of them.'];
  if (tls === 'off' && hstsSeconds) return ['has both hsts and tls=off', 'Remove one of them.'];
  return undefined;
}

function targetProblem(route: Route): Problem {
  const { host, port, redirect } = route;
  if (!redirect) return port ? undefined : ['needs a port', FORMS];
  if (redirect === host) return ['redirects to itself', 'Name another host.'];
  if (redirect.startsWith('*')) return ['redirects to a wildcard', 'Name one host.'];
  const unused = Object.entries({
    port,
    protocol: route.h2c || route.https,
    'rewrite-redirects': route.rewritesRedirects,
    timeout: route.timeoutMs,
    'idle-timeout': route.idleTimeoutMs,
    'max-body': route.maxBodyBytes,
    sticky: route.stickyCookie,
    check: route.checkPath,
  }).find(([, value]) => value)?.[0];
  return unused ? ['is a redirect, and reaches no task', `Remove its ${unused}.`] : undefined;
}

function prefixProblem({ path, stripPrefix, rewritesRedirects }: Route): Problem {
  if (!rewritesRedirects) return undefined;
  if (path === '/') return ['has rewrite-redirects, but no prefix', 'Remove the option.'];
  return stripPrefix
    ? undefined
    : ['has rewrite-redirects without strip-prefix', 'Add strip-prefix.'];
}

function checkProblem({ path, checkPath }: Route): Problem {
  if (!checkPath || matchesPath(path, checkPath.replace(/\?.*/, ''))) return undefined;
  return [
    `does not serve its check path ${checkPath}`,
    `Give the path that a client would request, with the prefix: check=${path}${checkPath}.`,
  ];
}
