import { unescape as unescapeUrl } from 'node:querystring';
import type { SecureContext } from 'node:tls';
import type { Dispatcher } from 'undici';
import { secureContextOf } from './image/registry/certificates.ts';
import { splitPem, trustedRoots } from './image/registry/system-ca.ts';

/** OpenSSL's codes for a chain that ends in an untrusted CA. */
export const UNKNOWN_AUTHORITY = [
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
];

export interface TlsOptions {
  readonly secureContext: SecureContext;
  readonly rejectUnauthorized: boolean;
}

/** A connection pool, direct or through `proxy`. The proxy is verified even if the server is not. */
export async function newDispatcher(
  tls: TlsOptions,
  proxy: URL | undefined,
  env: NodeJS.ProcessEnv = process.env,
): Promise<Dispatcher> {
  const { Agent, ProxyAgent } = await import('./http-agents.ts');
  if (!proxy) return new Agent({ connect: tls });
  const [username, password] = [unescapeUrl(proxy.username), unescapeUrl(proxy.password)];
  const token = `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`;
  return new ProxyAgent({
    uri: `${proxy.protocol}//${proxy.host}`,
    ...(username ? { token, username, password } : {}),
    requestTls: tls,
    ...(proxy.protocol === 'https:'
      ? { proxyTls: { secureContext: await secureContextOf(await trustedRoots(env)) } }
      : {}),
    // Proxies usually allow CONNECT only to port 443, so plain HTTP is forwarded instead.
    proxyTunnel: false,
  });
}

/** Trusts the system's CAs and those of `caPem`. It is cached under `name` until either changes. */
export async function trustingContext(name: string, caPem: string): Promise<SecureContext> {
  const own = { dir: name, authorities: splitPem(caPem), client: undefined };
  return secureContextOf(await trustedRoots(process.env), caPem ? own : undefined);
}
