import { randomBytes } from 'node:crypto';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { image } from '../../e2e/lab.ts';
import { BACKUP_RETENTION, NIGHTLY, STANDBY_INTERVAL } from './ages.ts';
import type { ReleaseKind } from './calendar.ts';

export const STACK = 'shop';
export const VOLUME = `${STACK}_data`;
export const TARGET = 'offsite';
export const SITE = 'shop.test';
export const WEB_PORT = 8080;
export const DB_PORT = 8081;
export const LOGGER_PORT = 8082;
const BUNDLE_BYTES = 3_000_000;
const DB_FILES = 48;
const DEPLOYS_PER_SECRET = 5;

/** Writes the record that the query names, if any, and prints a digest of the data before and after. */
const DB_SCRIPT = `cd /data
digest() { cat * | md5sum | cut -c-32; }
page() { dd if=/dev/urandom of=page-$(($1 % ${DB_FILES})) bs=256k count=1 conv=notrunc; }
[ -f ledger ] || { touch ledger; for n in $(seq ${DB_FILES}); do page $n; done; }
digest
[ -z "$QUERY_STRING" ] || { echo $QUERY_STRING >>ledger; page $QUERY_STRING; digest; }`;

/** Logs as many kB as the query says. Requests drive it, so that a slower machine logs no more. */
const LOGGER_SCRIPT = 'yes $(printf %0930d 0) | head -n $QUERY_STRING >/proc/1/fd/1';

const QUICK = { stop_signal: 'SIGKILL' } as const;
const UPDATE = { monitor: '100ms', parallelism: 0, failure_action: 'rollback' } as const;

const COMPOSE = {
  name: STACK,
  services: {
    web: {
      ...QUICK,
      build: 'web',
      ports: [`${WEB_PORT}:80`],
      'x-routes': [`${SITE}:80`],
      configs: ['settings'],
      secrets: ['token'],
      deploy: {
        replicas: 3,
        update_config: UPDATE,
        rollback_config: { ...UPDATE, failure_action: 'pause' },
      },
    },
    db: {
      ...cgiService('db'),
      ports: [`${DB_PORT}:80`],
      volumes: ['data:/data'],
      deploy: { update_config: UPDATE, placement: { constraints: ['node.role==worker'] } },
    },
    logger: {
      ...cgiService('logger'),
      ports: [{ target: 80, published: LOGGER_PORT, mode: 'host' }],
      deploy: { mode: 'global', update_config: UPDATE },
    },
    report: {
      image: image('busybox'),
      command: ['seq', '500'],
      'x-swarm': { cron: { schedule: NIGHTLY, timeout: '2m' } },
    },
  },
  volumes: {
    data: {
      'x-standby': { every: STANDBY_INTERVAL },
      'x-backup': { target: TARGET, schedule: NIGHTLY, keep: BACKUP_RETENTION },
    },
  },
  configs: {
    settings: { file: 'settings' },
    db: { file: 'db.cgi' },
    logger: { file: 'logger.cgi' },
  },
  secrets: { token: { file: 'token' } },
};

/** Writes a version of the Compose project. */
export async function writeProject(
  dir: string,
  version: number,
  release: ReleaseKind,
): Promise<void> {
  const files = {
    'compose.yaml': JSON.stringify(COMPOSE),
    'db.cgi': cgi(DB_SCRIPT),
    'logger.cgi': cgi(LOGGER_SCRIPT),
    settings: `settings ${version}\n`,
    token: tokenOf(version),
    'web/Dockerfile': dockerfile(release),
    'web/bundle': Buffer.concat([Buffer.from(`image ${version}\n`), randomBytes(BUNDLE_BYTES)]),
  };
  await mkdir(join(dir, 'web'), { recursive: true });
  for (const [name, content] of Object.entries(files)) await writeFile(join(dir, name), content);
}

/** The page that a version serves, from its image, its config and its secret. */
export function pageOf(version: number): string {
  return `image ${version}\nsettings ${version}\n${tokenOf(version)}`;
}

function tokenOf(version: number): string {
  return `token ${Math.floor(version / DEPLOYS_PER_SECRET)}`;
}

function dockerfile(release: ReleaseKind): string {
  const page = 'head -n 1 /bundle | cat - /settings /run/secrets/token >/www/index.html';
  return [
    `FROM ${image('busybox')}`,
    'COPY bundle /',
    ...(release === 'failed-build' ? ['RUN exit 7'] : []),
    `CMD seq 500; ${release === 'crashing' ? 'exit 7' : `${page}; exec httpd -f -v -h /www`}`,
  ].join('\n');
}

function cgiService(config: string): object {
  return {
    ...QUICK,
    image: image('busybox'),
    command: ['httpd', '-f', '-h', '/www'],
    configs: [{ source: config, target: '/www/cgi-bin/run', mode: 0o555 }],
  };
}

function cgi(script: string): string {
  return `#!/bin/sh\nprintf 'Content-Type: text/plain\\r\\n\\r\\n'\n${script}\n`;
}
