import { once } from 'node:events';
import http, { type ClientRequest, type IncomingMessage } from 'node:http';
import https from 'node:https';
import { isIP, type Socket } from 'node:net';
import { VERSION } from '../../../common/base/version.ts';
import { RELEASE_LIMITS } from '../../../common/limits/release.ts';
import { withoutBrackets } from '../../../common/net/ip-port.ts';
import { isLoopback } from '../../../common/net/loopback.ts';
import { proxyFor, proxySettings } from '../../../common/net/proxy.ts';

export interface GetOptions {
  readonly env: NodeJS.ProcessEnv;
  /** The caller knows the digest, so the transport need not be authenticated. */
  readonly allowsPlainHttp: boolean;
  readonly idleTimeoutMs: number;
}

const REDIRECTS = [301, 302, 303, 307, 308];

/** The body at `start`, through redirects and the user's proxy. Throws unless the status is 200. */
export async function* httpGet(start: URL, options: GetOptions): AsyncGenerator<Buffer> {
  let url = start;
  for (let redirects = 0; redirects <= RELEASE_LIMITS.redirects.max; redirects++) {
    checkTransport(url, options);
    const request = await open(url, options);
    // A timeout fails the request with its cause, and the response only with "aborted".
    let cause: Error | undefined;
    request.on('error', (error) => {
      cause = error;
    });
    try {
      const [response] = (await once(request, 'response')) as [IncomingMessage];
      const { statusCode = 0, headers } = response;
      if (REDIRECTS.includes(statusCode) && headers.location) {
        url = new URL(headers.location, url);
        continue;
      }
      if (statusCode !== 200) throw new Error(`HTTP ${statusCode}`);
      try {
        return yield* response;
      } catch {
        throw cause ?? new Error('the download was truncated');
      }
    } finally {
      request.destroy();
    }
  }
  throw new Error(`more than ${RELEASE_LIMITS.redirects.max} redirects`);
}

function checkTransport({ protocol, hostname }: URL, { allowsPlainHttp }: GetOptions): void {
  if (protocol === 'https:') return;
  if (protocol !== 'http:') throw new Error(`${protocol}// is not supported: use https://`);
  if (allowsPlainHttp || isLoopback(withoutBrackets(hostname))) return;
  throw new Error('checksums cannot be trusted over plain HTTP: use https:// or a directory');
}

async function open(url: URL, options: GetOptions): Promise<ClientRequest> {
  const headers = { 'User-Agent': `swarmctl/${VERSION}`, ...credentials('Authorization', url) };
  const direct = { path: `${url.pathname}${url.search}`, headers };
  const proxy = proxyFor(url, proxySettings({}, options.env));
  if (!proxy) return send(url, direct, options);
  if (proxy.protocol === 'socks5:') throw new Error('SOCKS proxies are not supported');
  const forProxy = { Host: url.host, ...credentials('Proxy-Authorization', proxy) };
  if (url.protocol === 'http:') {
    const path = `${url.origin}${direct.path}`;
    return send(proxy, { path, headers: { ...headers, ...forProxy } }, options);
  }
  const path = `${url.hostname}:${url.port || 443}`;
  const tunnel = send(proxy, { method: 'CONNECT', path, headers: forProxy }, options);
  const [response, socket] = (await once(tunnel, 'connect')) as [IncomingMessage, Socket];
  if (response.statusCode === 200) {
    return send(url, { ...direct, agent: new https.Agent({ socket }) }, options);
  }
  socket.destroy();
  throw new Error(`the proxy ${proxy.host} answered HTTP ${response.statusCode}`);
}

function send(server: URL, init: https.RequestOptions, options: GetOptions): ClientRequest {
  const host = withoutBrackets(server.hostname);
  const request = (server.protocol === 'https:' ? https : http).request(server.origin, {
    agent: false,
    // Node would take it from the Host header, which does not name a proxy.
    servername: isIP(host) ? '' : host,
    timeout: options.idleTimeoutMs,
    signal: AbortSignal.timeout(RELEASE_LIMITS.download.max * 1000),
    ...init,
  });
  const seconds = options.idleTimeoutMs / 1000;
  request.on('timeout', () => request.destroy(new Error(`timeout: no data for ${seconds}s`)));
  return request.end();
}

function credentials(header: string, { username, password }: URL): Record<string, string> {
  if (!username && !password) return {};
  const pair = Buffer.from(decodeURIComponent(`${username}:${password}`));
  return { [header]: `Basic ${pair.toString('base64')}` };
}
