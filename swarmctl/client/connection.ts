import { Agent, type RequestOptions, request } from 'node:http';
import { join } from 'node:path';
import type { TlsFlags } from '../../common/net/tls-files.ts';
import { CliError } from '../base/cli-error.ts';
import type { SshDestination } from './ssh/destination.ts';

const PLAIN_PORT = 2375;
const TLS_PORT = 2376;
const HOST = /^(tcp|http|https):\/\/(?:\[([\da-f:.]+)\]|([^:/@]+))(?::(\d{1,5}))?\/?$/i;

const FORMS = 'use unix:///path, tcp://host:port or ssh://user@host';

export const CHOOSE_CLUSTER =
  'Create a cluster with "swarmctl cluster create USER@HOST...", or choose one with "swarmctl context use NAME".';

export interface Credentials extends TlsFlags {
  /** A user's bearer token; it replaces the client certificate. */
  readonly token?: string | undefined;
  /** TLS was asked for by name, which makes the client certificate optional. */
  readonly requiresTls?: boolean;
  /** For `ssh://`: the remote program that has `system dial-stdio`, and a jump host. */
  readonly ssh?: { readonly program: readonly string[]; readonly jump: SshDestination | undefined };
  /** For `ssh://`, unless the user's ssh configuration has one. */
  readonly connectTimeoutMs?: number;
}

/** The TLS files in a directory, by the names that Docker gives them. */
export function filesIn(directory: string): TlsFlags {
  const file = (name: string) => join(directory, `${name}.pem`);
  return { tlscacert: file('ca'), tlscert: file('cert'), tlskey: file('key') };
}

/** How to reach the API of a node: what `request` of Node's http or https is given for it. */
export interface Connection {
  readonly options: RequestOptions & { readonly agent: Agent };
  readonly request: typeof request;
}

/**
 * What a host (`-H`) and the files of its certificates mean. A connection for each request: one that is
 * kept may be closed just when it is used again. Throws CliError for what would not be safe.
 */
export async function connectionTo(host: string, tls: Credentials): Promise<Connection> {
  if (tls.token) checkToken(tls.token, host);
  if (host.startsWith('unix:///')) {
    return plain({ socketPath: host.slice('unix://'.length) });
  }
  if (host.startsWith('npipe:')) {
    throw new CliError(
      `${host} is a named pipe, such as Docker Desktop's, and swarmd has none. ${CHOOSE_CLUSTER}`,
    );
  }
  if (host.startsWith('ssh://')) {
    const { SshAgent } = await import('./ssh/agent.ts');
    return {
      options: {
        agent: new SshAgent(host, { ...tls.ssh, connectTimeoutMs: tls.connectTimeoutMs }),
      },
      request,
    };
  }
  const [, scheme, v6, name = v6, port] = HOST.exec(host.toLowerCase()) ?? [];
  if (!scheme || !name) throw new CliError(`invalid host ${host}: ${FORMS}`);
  const hasFiles = Boolean(tls.tlscacert || tls.tlscert || tls.tlskey);
  if (scheme === 'https' || (scheme === 'tcp' && (hasFiles || tls.token || tls.requiresTls))) {
    return secure({ host: name, port: Number(port ?? TLS_PORT) }, host, tls);
  }
  const { isLoopback } = await import('../../common/net/loopback.ts');
  if (scheme === 'tcp' && !isLoopback(name)) {
    const { withTls } = await import('../../common/net/tls-files.ts');
    throw new CliError(
      `${host} is a remote host and requires a TLS client certificate: ${withTls(`swarmctl -H ${host}`)} (http:// instead of tcp:// connects without encryption)`,
    );
  }
  return plain({ host: name, port: Number(port ?? PLAIN_PORT) });
}

/** Without TLS a token would leak, or be ignored by a socket that gives root access. */
function checkToken(token: string, host: string): void {
  if (!/^[\w-]+$/.test(token)) throw new CliError('SWARM_USER_TOKEN does not contain a token');
  if (/^(tcp|https):/.test(host)) return;
  throw new CliError(
    `SWARM_USER_TOKEN is set, but ${host} does not take tokens: use -H tcp://MANAGER:2378, or unset it`,
  );
}

function plain(target: RequestOptions): Connection {
  // Without a server name, Node derives one for TLS with `net.isIP`, whose regex takes 4 ms to compile.
  const options = { ...target, servername: '', agent: new Agent({ keepAlive: false }) };
  return { options, request };
}

/** Without files of its own, `https://` is a proxy that the authorities of this machine vouch for. */
async function secure(target: RequestOptions, host: string, tls: Credentials): Promise<Connection> {
  // Loaded for those who need them: most commands go to the socket of this machine.
  const [https, { readCaFile, readTlsFiles }] = await Promise.all([
    import('node:https'),
    import('../../common/net/tls-files.ts'),
  ]);
  try {
    const isAnonymous = tls.requiresTls && !tls.tlscert && !tls.tlskey;
    const identity =
      tls.token || isAnonymous ? readCaFile(tls) : readTlsFiles(tls, `swarmctl -H ${host}`);
    const headers = tls.token ? { Authorization: `Bearer ${tls.token}` } : {};
    const agent = new https.Agent({ keepAlive: false });
    return { options: { ...target, ...identity, headers, agent }, request: https.request };
  } catch (error) {
    throw new CliError((error as Error).message);
  }
}
