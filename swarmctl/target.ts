import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { TlsFlags } from '../common/net/tls-files.ts';
import { CliError } from './cli-error.ts';
import { DEFAULT_HOST } from './client.ts';
import type { Credentials } from './connection.ts';
import type { Caller } from './context.ts';
import {
  contextPaths,
  dockerConfigDirectory,
  readDockerConfig,
  readJsonFile,
} from './docker-config.ts';
import type { GlobalOptions } from './global-options.ts';

/** The API that commands go to. */
export interface Target extends Credentials {
  readonly host: string;
}

const TLS_OPTIONS = ['tls', 'tlsverify', 'tlscacert', 'tlscert', 'tlskey'] as const;

/**
 * Options take precedence over our environment variables, and those over what `docker` uses. Throws
 * CliError for a context that is missing or unusable, and for TLS options that cannot be honoured.
 */
export async function findTarget(options: GlobalOptions, caller: Caller): Promise<Target> {
  const { env, err } = caller;
  const address = (options.host?.at(-1) || env['SWARM_HOST'] || env['DOCKER_HOST'])?.trim();
  if (new Set(options.host).size > 1) {
    err.write(`WARNING: -H is given more than once; using the last one, ${address}\n`);
  }
  const context = address ? undefined : await contextOf(caller);
  const host = context?.host ?? withDefaults(address || DEFAULT_HOST);
  checkTlsOptions(options, host, caller);
  const keepsContext = context && (context.tlscacert || !(options.tls || options.tlsverify));
  const defaults = keepsContext ? context : defaultCredentials(options, env);
  return {
    ...defaults,
    host,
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

/** The names that Docker gives them. */
function filesIn(folder: string): TlsFlags {
  const file = (name: string) => join(folder, `${name}.pem`);
  return { tlscacert: file('ca'), tlscert: file('cert'), tlskey: file('key') };
}

interface ContextFile {
  readonly Endpoints?: {
    readonly docker?: { readonly Host?: string; readonly SkipTLSVerify?: boolean };
  };
}

/** What `docker context use` chose, or $DOCKER_CONTEXT. Undefined for the default context. */
async function contextOf(caller: Caller): Promise<Target | undefined> {
  const { env } = caller;
  const config = () => readDockerConfig<{ currentContext: string }>(caller);
  const name = env['DOCKER_CONTEXT'] || config().currentContext || 'default';
  if (name === 'default') return undefined;
  const { meta: path, tls: certificates } = await contextPaths(env, name);
  const endpoint = readJsonFile<ContextFile>(path)?.Endpoints?.docker;
  if (!endpoint?.Host) {
    throw new CliError(
      `Docker context "${name}" has no host: ${path} is missing or does not set one (use -H, or run \`docker context use default\`)`,
    );
  }
  if (endpoint.SkipTLSVerify) {
    throw new CliError(
      `Docker context "${name}" disables TLS verification (SkipTLSVerify), which swarmctl does not support: use -H and the --tls flags`,
    );
  }
  return { ...(existsSync(certificates) ? filesIn(certificates) : {}), host: endpoint.Host };
}
