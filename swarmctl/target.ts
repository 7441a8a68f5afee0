import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { TlsFlags } from '../common/net/tls-files.ts';
import { CliError } from './cli-error.ts';
import { DEFAULT_HOST } from './client.ts';
import type { Caller } from './context.ts';
import {
  contextPaths,
  dockerConfigDirectory,
  readDockerConfig,
  readJsonFile,
} from './docker-config.ts';

/** The API that commands go to. */
export interface Target extends TlsFlags {
  readonly host: string;
  /** That of all nodes, which is beside the one at `host`. */
  readonly ofCluster: boolean;
}

type Endpoint = Omit<Target, 'ofCluster'>;

const FLAGS: Readonly<Record<string, keyof Endpoint>> = {
  '-H': 'host',
  '--host': 'host',
  '--tlscacert': 'tlscacert',
  '--tlscert': 'tlscert',
  '--tlskey': 'tlskey',
};

/**
 * The node must be known before the commands are: the flags that name it are taken out first. Without
 * them the environment counts: ours, then what `docker` goes by. Throws CliError for a context that
 * there is not, or that cannot be used.
 */
export async function findTarget(
  argv: readonly string[],
  caller: Caller,
): Promise<{ target: Target; rest: readonly string[] }> {
  const { env } = caller;
  const given: { -readonly [K in keyof Endpoint]?: string } = {};
  let ofCluster = false;
  let rest = argv;
  for (;;) {
    const [first = '', next] = rest;
    if (first === '--cluster') {
      ofCluster = true;
      rest = rest.slice(1);
      continue;
    }
    const [, long, joined] = /^(--\w+)=(.*)$/s.exec(first) ?? [];
    const name = FLAGS[long ?? first];
    const value = joined ?? next;
    if (!name || !value) break;
    given[name] = value;
    rest = rest.slice(joined === undefined ? 2 : 1);
  }
  const host = (given.host || env['SWARM_HOST'] || env['DOCKER_HOST'])?.trim();
  const target = host ? { ...filesOf(env), host } : await contextOf(caller);
  return { target: { ...target, ...given, host: target.host, ofCluster }, rest };
}

function filesOf(env: NodeJS.ProcessEnv): TlsFlags {
  if (env['SWARM_CERT_PATH']) return filesIn(env['SWARM_CERT_PATH']);
  // As for `docker`, any text is a yes.
  return env['DOCKER_TLS_VERIFY']
    ? filesIn(env['DOCKER_CERT_PATH'] || dockerConfigDirectory(env))
    : {};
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

/** What `docker context use` chose, or $DOCKER_CONTEXT. */
async function contextOf(caller: Caller): Promise<Endpoint> {
  const { env } = caller;
  const config = () => readDockerConfig<{ currentContext: string }>(caller);
  const name = env['DOCKER_CONTEXT'] || config().currentContext || 'default';
  if (name === 'default') return { ...filesOf(env), host: DEFAULT_HOST };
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
