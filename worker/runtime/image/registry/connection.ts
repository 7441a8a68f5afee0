import { join } from 'node:path';
import { Readable } from 'node:stream';
import type { Dispatcher } from 'undici';
import { errorMessage, isSwarmError, SwarmError } from '../../../../common/base/errors.ts';
import { VERSION } from '../../../../common/base/version.ts';
import { IMAGE_LIMITS } from '../../../../common/limits/image.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import { proxyFor } from '../../../../common/net/proxy.ts';
import { newDispatcher, type TlsOptions, UNKNOWN_AUTHORITY } from '../../http-dispatcher.ts';
import type { RegistryAuth } from '../store/types.ts';
import type { Backoff } from './backoff.ts';
import { readCertificates, secureContextOf } from './certificates.ts';
import { isInsecure, type RegistryHostInit, registryHost } from './host.ts';
import { RegistryResponse } from './response.ts';
import { trustedRoots } from './system-ca.ts';

export const CERTIFICATES_DIR = '/etc/docker/certs.d';
/** A download that stalls for this long is resumed on a new connection. */
const BODY_TIMEOUT_MS = 60_000;
const REDIRECTS = [301, 302, 303, 307, 308];

export interface ConnectionInit extends RegistryHostInit {
  readonly auth?: RegistryAuth | undefined;
  /** Without it, no request is retried. */
  readonly backoff?: Backoff | undefined;
  /** Aborts all requests. */
  readonly signal?: AbortSignal | undefined;
}

export interface RegistryRequest {
  readonly method?: 'GET' | 'HEAD' | 'POST' | 'PUT';
  readonly headers?: Readonly<Record<string, string>>;
  /** A function is called again when the request is repeated. */
  readonly body?: string | Buffer | (() => AsyncIterable<Uint8Array>);
  /** The body holds a login, and so must not follow a redirect to another server. */
  readonly isSecret?: boolean;
  /** `Authorization` values by origin, so that a redirect never carries one to another server. */
  readonly authorizations?: ReadonlyMap<string, string>;
  /** For the response headers; the default is five minutes. */
  readonly timeoutMs?: number | undefined;
}

/**
 * HTTP to one registry, and to the servers that it refers to, with its certificates and through the
 * proxy. An insecure registry gets unverified TLS, or plain HTTP if it has no TLS. This does not use
 * `fetch`, which bans ports such as 6000 and hides redirects.
 */
export class RegistryConnection {
  readonly #host: string;
  readonly #init: ConnectionInit;
  /** By the proxy's URL; '' for direct connections. */
  readonly #dispatchers = new Map<string, Promise<Dispatcher>>();
  #origin: Promise<string> | undefined;
  #tls: Promise<TlsOptions> | undefined;

  /** `registry` is an image's domain, or a mirror's URL. */
  constructor(registry: string | URL, init: ConnectionInit) {
    const isPlain = registry instanceof URL && registry.protocol === 'http:';
    this.#host = registry instanceof URL ? registry.host : registryHost(registry);
    this.#init = init;
    if (isPlain) this.#origin = Promise.resolve(registry.origin);
  }

  origin(): Promise<string> {
    this.#origin ??= this.#findOrigin();
    return this.#origin;
  }

  /**
   * `target` is a path at the registry, or a URL. Follows redirects. Throws SWM_UNAVAILABLE if there is
   * no response.
   */
  async fetch(target: string, request: RegistryRequest = {}): Promise<RegistryResponse> {
    const { auth, backoff, signal } = this.#init;
    const init = { account: auth?.username ?? '', signal };
    const isRepeatable = typeof request.body !== 'function';
    let url = httpUrl(target, await this.origin());
    for (let redirects = 1; ; redirects++) {
      const send = () => this.#send(url, request);
      const response = await (backoff?.run({ ...init, host: url.host, isRepeatable }, send) ??
        send());
      const location = response.header('location');
      if (!REDIRECTS.includes(response.status) || location === '') return response;
      response.discard();
      checkLimit(IMAGE_LIMITS.redirects, `redirects from ${this.#host}`, redirects);
      const next = httpUrl(location, url.href);
      if (request.isSecret && next.origin !== url.origin) {
        const message = `${url.origin} redirected a login to ${next.origin}, which is not followed`;
        throw new SwarmError('SWM_PERMISSION_DENIED', message);
      }
      url = next;
    }
  }

  async #send(url: URL, request: RegistryRequest): Promise<RegistryResponse> {
    const { proxy: settings, signal } = this.#init;
    const { authorizations, body, method = 'GET', timeoutMs } = request;
    const proxy = settings && proxyFor(url, settings);
    const dispatcher = await this.#dispatcher(proxy);
    const authorization = authorizations?.get(url.origin);
    try {
      signal?.throwIfAborted();
      const data = await dispatcher.request({
        origin: url.origin,
        path: `${url.pathname}${url.search}`,
        method,
        headers: {
          'user-agent': `swarmd/${VERSION}`,
          'accept-encoding': 'identity',
          ...request.headers,
          ...(authorization ? { authorization } : {}),
        },
        body: typeof body === 'function' ? Readable.from(body(), { objectMode: false }) : body,
        headersTimeout: timeoutMs,
        bodyTimeout: BODY_TIMEOUT_MS,
        signal,
      });
      return new RegistryResponse(url, data);
    } catch (error) {
      if (signal?.aborted) throw error;
      throw this.#unreachable(url, proxy, error);
    }
  }

  async #findOrigin(): Promise<string> {
    const encrypted = new URL(`https://${this.#host}/v2/`);
    if ((await this.#tlsOptions()).rejectUnauthorized) return encrypted.origin;
    try {
      (await this.#send(encrypted, {})).discard();
      return encrypted.origin;
    } catch (error) {
      if (!isSwarmError(error, 'SWM_UNAVAILABLE')) throw error;
      return new URL(`http://${this.#host}`).origin;
    }
  }

  #tlsOptions(): Promise<TlsOptions> {
    const read = async () => {
      const { env = process.env, insecureRegistries } = this.#init;
      const certificates = await readCertificates(this.#certificatesDir);
      const rejectUnauthorized = !(await isInsecure(this.#host, insecureRegistries));
      const roots = rejectUnauthorized ? await trustedRoots(env) : undefined;
      return { secureContext: await secureContextOf(roots, certificates), rejectUnauthorized };
    };
    this.#tls ??= read();
    return this.#tls;
  }

  #dispatcher(proxy: URL | undefined): Promise<Dispatcher> {
    const key = proxy?.href ?? '';
    const dispatcher =
      this.#dispatchers.get(key) ??
      this.#tlsOptions().then((tls) => newDispatcher(tls, proxy, this.#init.env));
    this.#dispatchers.set(key, dispatcher);
    return dispatcher;
  }

  get #certificatesDir(): string {
    return join(this.#init.certificatesDir ?? CERTIFICATES_DIR, this.#host);
  }

  #unreachable(url: URL, proxy: URL | undefined, error: unknown): SwarmError {
    const cause = ((error as Error).cause ?? error) as NodeJS.ErrnoException;
    const text = errorMessage(cause) || (cause.code ?? 'no response');
    const remedy = this.#remedy(text, cause.code ?? '');
    // A query may hold a signature.
    const path = url.pathname.startsWith('/v2/') ? '/v2/' : url.pathname;
    const via = proxy ? ` through the proxy ${proxy.host}` : '';
    const hint = 'Check that the registry is running and reachable from this node.';
    return new SwarmError(
      'SWM_UNAVAILABLE',
      `Get "${url.origin}${path}"${via}: ${remedy ?? text}`,
      {
        cause,
        ...(remedy ? {} : { hint }),
      },
    );
  }

  /** Part of the message, not a hint, because a task's status carries only the message. */
  #remedy(text: string, code: string): string | undefined {
    if (UNKNOWN_AUTHORITY.includes(code)) {
      const file = join(this.#certificatesDir, 'ca.crt');
      return `x509: certificate signed by unknown authority; put the CA certificate in ${file} on this node`;
    }
    const [, status] = /^Proxy .*\((\d{3})\)/.exec(text) ?? [];
    if (status === '407') {
      return 'the proxy requires authentication (407); put a valid user:password@ in its URL';
    }
    if (status) return `the proxy refused the connection (${status}); to bypass it, set no-proxy`;
    if (!/wrong version number|packet length too long/.test(text)) return undefined;
    return `http: server gave HTTP response to HTTPS client; start swarmd with --insecure-registry ${this.#host} to allow that`;
  }
}

/** Resolves a URL that a registry gave. Throws SWM_INVALID_ARGUMENT unless it is HTTP or HTTPS. */
export function httpUrl(target: string, base: string): URL {
  const url = URL.canParse(target, base) ? new URL(target, base) : undefined;
  if (url?.protocol === 'http:' || url?.protocol === 'https:') return url;
  const message = `${new URL(base).host} referred to ${target.split('?', 1)[0]}, which is not an HTTP URL`;
  throw new SwarmError('SWM_INVALID_ARGUMENT', message);
}
