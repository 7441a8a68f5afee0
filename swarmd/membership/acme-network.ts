import { get, type IncomingMessage } from 'node:http';
import { connect, type Socket } from 'node:net';
import type { SecureContext } from 'node:tls';
import type { Dispatcher } from 'undici';
import { readAtMost } from '../../common/async/read-at-most.ts';
import { errorMessage } from '../../common/base/errors.ts';
import { errorCode } from '../../common/base/system-errors.ts';
import { VERSION } from '../../common/base/version.ts';
import { ROUTE_LIMITS } from '../../common/limits/routes.ts';
import { type ProxySettings, proxyFor } from '../../common/net/proxy.ts';
import type {
  AcmeNetwork,
  AcmeRequest,
  AcmeResponse,
  ChallengeProbe,
} from '../../manager/index.ts';
import { newDispatcher, trustingContext, UNKNOWN_AUTHORITY } from '../../worker/index.ts';

interface Pool {
  readonly secureContext: SecureContext;
  readonly proxy: string | undefined;
  readonly dispatcher: Promise<Dispatcher>;
}

/** The leader's HTTP requests to the CA, through the daemon's proxy, and directly to entry nodes. */
export class HttpAcmeNetwork implements AcmeNetwork {
  readonly #proxySettings: () => ProxySettings;
  #pool: Pool | undefined;

  constructor(proxySettings: () => ProxySettings) {
    this.#proxySettings = proxySettings;
  }

  async send(
    { method, url, body, caPem }: AcmeRequest,
    signal: AbortSignal,
  ): Promise<AcmeResponse> {
    const target = new URL(url);
    const proxy = proxyFor(target, this.#proxySettings());
    const dispatcher = await this.#dispatcher(caPem, proxy);
    try {
      const response = await dispatcher.request({
        origin: target.origin,
        path: target.pathname + target.search,
        method,
        headers: {
          'user-agent': `swarmd/${VERSION}`,
          ...(body && { 'content-type': 'application/jose+json' }),
        },
        body,
        signal,
      });
      const headers = Object.entries(response.headers).map(([name, value]) => [
        name,
        String(value),
      ]);
      return {
        status: response.statusCode,
        headers: Object.fromEntries(headers),
        body: await readText(response.body),
      };
    } catch (error) {
      throw new Error(describe((error as Error).cause ?? error, proxy), { cause: error });
    }
  }

  async probe(
    { address, port, host, path, sendsProxyHeader }: ChallengeProbe,
    signal: AbortSignal,
  ): Promise<string> {
    const createConnection = (): Socket => {
      const socket = connect(port, address);
      if (sendsProxyHeader) socket.write('PROXY UNKNOWN\r\n');
      return socket;
    };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      get({ path, headers: { host }, createConnection, signal }, resolve).on('error', reject);
    });
    return readText(response);
  }

  /** A replaced pool finishes its requests, and its idle connections time out. */
  async #dispatcher(caPem: string, proxy: URL | undefined): Promise<Dispatcher> {
    const secureContext = await trustingContext('acme', caPem);
    if (this.#pool?.secureContext !== secureContext || this.#pool.proxy !== proxy?.href) {
      const dispatcher = newDispatcher({ secureContext, rejectUnauthorized: true }, proxy);
      this.#pool = { secureContext, proxy: proxy?.href, dispatcher };
    }
    return this.#pool.dispatcher;
  }
}

async function readText(body: AsyncIterable<Uint8Array>): Promise<string> {
  const { max } = ROUTE_LIMITS.acmeResponse;
  return (
    await readAtMost(body, max, () => new Error(`the response exceeds ${max} bytes`))
  ).toString();
}

function describe(error: unknown, proxy: URL | undefined): string {
  if (UNKNOWN_AUTHORITY.includes(errorCode(error)))
    return 'its TLS certificate is signed by an unknown CA; trust that CA: swarmctl route config --acme-ca FILE';
  return `${errorMessage(error) || errorCode(error)}${proxy ? ` (through the proxy ${proxy.host})` : ''}`;
}
