import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { image } from '../lab.ts';

export const TIERS = ['proxy', 'app', 'db'] as const;
export type Tier = (typeof TIERS)[number];

/** How a site differs from the plain one, which works. */
export interface Settings {
  /** Appended to the route, such as `,allow=CIDR`. */
  readonly routeOptions?: string;
  readonly upstreamPort?: number;
  /** Directives of nginx's `server` block. */
  readonly nginx?: string;
  /** The environment of app.py. */
  readonly app?: Readonly<Record<string, string | number>>;
  /** A `NAME=VALUE` of PostgreSQL. */
  readonly postgres?: string;
  readonly isAppRemoved?: boolean;
  readonly isDbRemoved?: boolean;
}

/** A routed nginx, an unrouted application and PostgreSQL. */
export interface Site extends Settings {
  readonly versions: Readonly<Record<Tier, number>>;
}

export const FIRST_SITE: Site = { versions: { proxy: 1, app: 1, db: 1 } };

const APPLICATION = readFileSync(join(import.meta.dirname, 'app.py'), 'utf8');
/** A bad deploy takes up to four response timeouts. One must outlast the application's reconnect delay. */
const TIMEOUTS = { 'swarm.update.response-timeout': '7s', 'swarm.update.listen-timeout': '20s' };
const UPDATE = { monitor: '1s', failure_action: 'rollback' };
const START_FIRST = {
  update_config: { ...UPDATE, order: 'start-first' },
  rollback_config: { monitor: '1s', order: 'start-first' },
};
const HEALTH_TIMES = { interval: '30s', start_period: '2m', start_interval: '1s' };

/** The next version of one tier. */
export function changed(site: Site, tier: Tier, settings: Settings = {}): Site {
  return { ...site, ...settings, versions: { ...site.versions, [tier]: site.versions[tier] + 1 } };
}

/** The status and body that only this version of the site answers. */
export function pageOf({ versions }: Site): string {
  return `200 ${TIERS.map((tier) => `${tier}=${versions[tier]}`).join(' ')}`;
}

/** The health checks of a tier ignore the other tiers, so that only a request finds a fault. */
export function composeFileOf(name: string, site: Site): object {
  const proxy = {
    image: image('nginx-server'),
    configs: [{ source: 'nginx', target: '/etc/nginx/nginx.conf' }],
    'x-routes': [`${name}.test:80,tls=off${site.routeOptions ?? ''}`],
    // nginx exits if the name of its upstream does not resolve.
    depends_on: site.isAppRemoved ? {} : { app: { condition: 'service_healthy' } },
    stop_grace_period: '2s',
    deploy: { ...START_FIRST, labels: TIMEOUTS },
  };
  const app = {
    image: image('django'),
    command: ['python3', '/app.py'],
    configs: [{ source: 'app', target: '/app.py' }],
    environment: { VERSION: site.versions.app, ...site.app },
    secrets: ['password'],
    healthcheck: { test: 'test -e /started', ...HEALTH_TIMES },
    stop_grace_period: '30s',
    deploy: START_FIRST,
  };
  const options = [`cluster_name=${site.versions.db}`, site.postgres ?? []].flat();
  const db = {
    image: image('postgres'),
    command: ['postgres', ...options.flatMap((option) => ['-c', option])],
    environment: { POSTGRES_USER: 'shop', POSTGRES_PASSWORD_FILE: '/run/secrets/password' },
    secrets: ['password'],
    volumes: ['data:/var/lib/postgresql/data'],
    healthcheck: { test: 'pg_isready --username shop', ...HEALTH_TIMES },
    deploy: { update_config: UPDATE },
  };
  return {
    name,
    services: { proxy, ...(!site.isAppRemoved && { app }), ...(!site.isDbRemoved && { db }) },
    configs: { nginx: { content: nginxConfigOf(site) }, app: { content: APPLICATION } },
    secrets: { password: { file: 'password' } },
    volumes: { data: {} },
  };
}

function nginxConfigOf({ versions, upstreamPort = 8000, nginx = '' }: Site): string {
  return `daemon off; user root; pid /tmp/nginx.pid; error_log stderr;
events {}
http {
  access_log off;
  upstream app { server app:${upstreamPort}; keepalive 4; }
  server {
    listen 80;
    proxy_http_version 1.1;
    proxy_set_header Connection "";
    proxy_set_header Proxy-Version ${versions.proxy};
    location / { proxy_pass http://app; }
    ${nginx}
  }
}`;
}
