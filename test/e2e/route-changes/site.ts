// The model of a live site: what it runs, how it is routed, and which clients its rules admit.

export const HOST = 'shop.example.com';
/** Below every path that the site's route can have. */
export const REQUEST_PATH = '/app/v1/orders';

/** The values that a change draws from. */
export const CHOICES = {
  port: [8000, 8001, 9000],
  protocol: ['http', 'h2c', 'grpc', 'https'],
  stripPrefix: [false, true],
  path: ['/app', '/app/v1'],
  alias: ['one.test', 'two.test', 'three.test'],
  allow: ['all', 'office', 'office and visitor'],
  basicAuth: [false, true],
  tls: ['acme', 'internal', 'secret', 'off'],
  timeout: ['', '50s', '10m'],
  idleTimeout: ['', '2m'],
  maxBody: ['', '1m'],
  sticky: ['', 'sticky', 'sticky=shop'],
  hsts: [false, true],
  rewriteRedirects: [false, true],
} as const;

export type Option = keyof typeof CHOICES;
export type Options = { readonly [K in Option]: (typeof CHOICES)[K][number] };

/** A version of the application speaks only its own values of these. */
export const LAYOUT = ['port', 'protocol', 'stripPrefix'] as const;

export interface Owner {
  /** Absent for a service outside any stack. */
  readonly stack?: string;
  readonly key: string;
}

export interface Site extends Options {
  readonly owner: Owner;
  readonly version: number;
  readonly defect?: 'exits' | 'answers 500' | undefined;
  /** Route options that disagree with what the application speaks. */
  readonly misroute?: Partial<Pick<Options, 'protocol' | 'stripPrefix'>> | undefined;
  /** The canary policy, or `none`. */
  readonly canary: string;
  /** How often each secret was rotated. */
  readonly users: number;
  readonly cert: number;
}

export const FIRST_SITE: Site = {
  owner: { stack: 'shop', key: 'web' },
  version: 1,
  canary: 'none',
  users: 0,
  cert: 0,
  port: 8000,
  protocol: 'http',
  stripPrefix: false,
  path: '/app',
  alias: 'one.test',
  allow: 'all',
  basicAuth: false,
  tls: 'internal',
  timeout: '',
  idleTimeout: '',
  maxBody: '',
  sticky: '',
  hsts: false,
  rewriteRedirects: false,
};

export interface Visitor {
  readonly host: string;
  /** With `http`, it follows a redirect to HTTPS. */
  readonly scheme: 'http' | 'https';
  readonly from: 'office' | 'visitor';
  /** Ann's password never changes. A number is Bob's password of that rotation. */
  readonly login: 'ann' | 'anonymous' | number;
}

export function serviceName({ stack, key }: Owner): string {
  return stack ? `${stack}_${key}` : key;
}

export function refuses(site: Site, { host, from, login }: Visitor): boolean {
  if (host !== HOST && host !== site.alias) return true;
  if (from === 'visitor' && site.allow === 'office') return true;
  return site.basicAuth && login !== 'ann' && login !== site.users;
}

/** HTTPS to a host with `tls=off` is neither admitted nor refused. */
export function admits(site: Site, visitor: Visitor): boolean {
  const hasScheme = visitor.scheme === 'http' || visitor.host !== HOST || site.tls !== 'off';
  return hasScheme && !refuses(site, visitor);
}

/** `site` without the clients that `other` refuses. */
export function restrictedBy(site: Site, other: Site): Site {
  const { allow } = width(other) < width(site) ? other : site;
  const basicAuth = site.basicAuth || other.basicAuth;
  const { tls } = site.tls === 'off' && basicAuth !== site.basicAuth ? other : site;
  return { ...site, allow, basicAuth, tls, users: other.users, cert: other.cert };
}

function width({ allow }: Site): number {
  return ['office', 'office and visitor', 'all'].indexOf(allow);
}

/** A successor with another path takes nothing over, and a host's routes cannot name two certificates. */
export function mayRefuseHandover(current: Site, next: Site): boolean {
  return current.path !== next.path && current.tls !== next.tls;
}

/** The only updates that the swarm may refuse. `running` are the versions that have tasks, the newest last. */
export function mayBeRefused(running: readonly Site[], next: Site): boolean {
  const current = running.at(-1) as Site;
  const isWider = width(next) > width(current) || (current.basicAuth && !next.basicAuth);
  const isRenamed = running.some(({ path, alias }) => path !== next.path || alias !== next.alias);
  const changesPort = running.some(({ port }) => port !== next.port);
  return changesPort && (isWider || (isRenamed && next.canary !== 'none'));
}
