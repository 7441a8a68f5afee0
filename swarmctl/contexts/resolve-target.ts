import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { CliError } from '../base/cli-error.ts';
import type { GlobalOptions } from '../cli/global-options.ts';
import { DEFAULT_HOST } from '../client/client.ts';
import { type Credentials, filesIn } from '../client/connection.ts';
import type { Caller } from '../output/context.ts';
import { dockerConfigDirectory } from './docker-config.ts';
import { DEFAULT_CONTEXT, selectContext, selectHost } from './selection.ts';
import type { ContextTarget } from './target.ts';

/** The API that commands go to. */
export interface Target extends ContextTarget {
  /** The name of the stored context that has the host. */
  readonly context?: string | undefined;
}

const TLS_OPTIONS = ['tls', 'tlsverify', 'tlscacert', 'tlscert', 'tlskey'] as const;

/** Throws CliError for a context that is missing or unusable, and for TLS options that cannot be honoured. */
export async function findTarget(options: GlobalOptions, caller: Caller): Promise<Target> {
  const { env, err } = caller;
  const name = selectContext(options, caller);
  const address = selectHost(options, env);
  if (new Set(options.host).size > 1) {
    err.write(`WARNING: -H is given more than once; using the last one, ${address}\n`);
  }
  const context = name === DEFAULT_CONTEXT ? undefined : await contextTarget(env, name);
  const host = context?.host ?? withDefaults(address || DEFAULT_HOST);
  checkTlsOptions(options, host, caller);
  const keepsContext = context && (context.tlscacert || !(options.tls || options.tlsverify));
  const defaults = keepsContext ? context : defaultCredentials(options, env);
  return {
    ...(context?.createFailover && { createFailover: context.createFailover }),
    ...defaults,
    host,
    context: context && name,
    tlscacert: options.tlscacert || defaults.tlscacert,
    tlscert: options.tlscert || defaults.tlscert,
    tlskey: options.tlskey || defaults.tlskey,
  };
}

/** Docker's short forms: `host`, `host:port`, `:port`, `tcp://:port` and `unix://` with a relative path. */
function withDefaults(host: string): string {
  const [, socket] = /^unix:\/\/([^/].*)$/s.exec(host) ?? [];
  if (socket) return `unix://${resolve(socket)}`;
  const url = /^[\w.:[\]-]+$/.test(host) ? `tcp://${host}` : host;
  return url.replace(/^tcp:\/\/(?=:\d+$)/, 'tcp://localhost');
}

function checkTlsOptions(options: GlobalOptions, host: string, { err }: Caller): void {
  const given = TLS_OPTIONS.filter((name) => options[name]).map((name) => `--${name}`);
  if (/^(tcp|https):/i.test(host)) {
    if (options.tlsverify !== false) return;
    throw new CliError(
      '--tlsverify=false is not supported: swarmctl always verifies the daemon. Name its CA with --tlscacert',
    );
  }
  if (/^http:/i.test(host) && (options.tls || options.tlsverify)) {
    throw new CliError(`${given[0]} conflicts with ${host}, which is unencrypted: use tcp://`);
  }
  if (given.length > 0) err.write(`WARNING: ignoring ${given.join(', ')}: ${host} uses no TLS\n`);
}

function defaultCredentials(options: GlobalOptions, env: NodeJS.ProcessEnv): Credentials {
  // As for `docker`, any text in these variables is a yes.
  const needsCa = options.tlsverify || env['DOCKER_TLS_VERIFY'];
  const own = env['SWARM_CERT_PATH'];
  if (!needsCa && !(options.tls ?? env['DOCKER_TLS'])) return own ? filesIn(own) : {};
  const files = filesIn(own || env['DOCKER_CERT_PATH'] || dockerConfigDirectory(env));
  const { tlscacert = '', tlscert = '', tlskey = '' } = files;
  return {
    requiresTls: true,
    ...(needsCa || existsSync(tlscacert) ? { tlscacert } : {}),
    ...(existsSync(tlscert) || existsSync(tlskey) ? { tlscert, tlskey } : {}),
  };
}

async function contextTarget(env: NodeJS.ProcessEnv, name: string): Promise<ContextTarget> {
  // Loaded on demand: commands on a node use the local socket.
  const { contextTarget: read } = await import('./target.ts');
  // Imported here, because the bundle splits only the core's dynamic imports into chunks.
  return read(env, name, () => import('./failover/recovery.ts'));
}
