import { unlessAborted } from '../../../../common/async/abort.ts';
import { within } from '../../../../common/async/deadline.ts';
import { errorMessage } from '../../../../common/base/errors.ts';
import { ROUTE_LIMITS } from '../../../../common/limits/routes.ts';
import { retryAfterMs } from '../../../../common/net/retry-after.ts';
import type { AcmeSpec } from '../../../../proto/gen/swarm/routes.ts';
import { DAY_MS, HOUR_MS } from '../../../model/routes/certificates/schedule.ts';
import type { AccountKey, AcmeComponents, AcmeRequest, AcmeResponse } from '../ports.ts';
import { signJws } from './jws.ts';
import {
  AcmeError,
  describeProblem,
  factsOf,
  type Json,
  objectOf,
  problemType,
  textOf,
} from './problem.ts';

const NONCE_ATTEMPTS = 12;
const NONCES_KEPT = 16;
const URL_LENGTH_MAX = 2_048;
const DIRECTORY_TTL_MS = HOUR_MS;
const DIRECTORY_ERROR_TTL_MS = 5_000;
/** The longest rate limit window of Let's Encrypt is a week. */
const RETRY_AFTER_MAX_MS = 8 * DAY_MS;

export interface Reply extends AcmeResponse {
  readonly json: Json;
  readonly retryAfterMs: number | undefined;
}

export interface Signer {
  readonly key: AccountKey;
  /** Of the account; empty during its registration. */
  readonly url: string;
}

/** Requests to one ACME directory (RFC 8555, section 6). They throw AcmeError. */
export class AcmeClient {
  readonly spec: AcmeSpec;
  readonly #components: AcmeComponents;
  readonly #nonces: string[] = [];
  #directory: Promise<Json> | undefined;
  #directoryExpiry = 0;

  constructor(components: AcmeComponents, spec: AcmeSpec) {
    this.#components = components;
    this.spec = spec;
  }

  /** All hosts share one request, and its failure. */
  directory(signal: AbortSignal): Promise<Json> {
    signal.throwIfAborted();
    if (this.#components.clock.monotonic() >= this.#directoryExpiry) this.#directory = undefined;
    this.#directory ??= this.#fetchDirectory();
    return unlessAborted(this.#directory, signal);
  }

  get(url: string, signal?: AbortSignal): Promise<Reply> {
    return this.#send({ method: 'GET', url }, signal);
  }

  async post(
    { key, url: kid }: Signer,
    target: unknown,
    payload: object | undefined,
    signal: AbortSignal,
    timeoutSeconds?: number,
  ): Promise<Reply> {
    const url = this.checkUrl(target);
    for (let attempt = 1; ; attempt++) {
      const nonce = this.#nonces.pop() ?? (await this.#newNonce(signal));
      const header = { alg: 'ES256', nonce, url, ...(kid ? { kid } : { jwk: key.jwk }) };
      const body = JSON.stringify(signJws(header, payload, key.sign));
      try {
        return await this.#send({ method: 'POST', url, body }, signal, timeoutSeconds);
      } catch (error) {
        if (factsOf(error).type !== 'badNonce' || attempt === NONCE_ATTEMPTS) throw error;
      }
    }
  }

  /** Refuses a URL from the CA that is malformed, or a downgrade from HTTPS. */
  checkUrl(url: unknown): string {
    const protocols = ['https:', new URL(this.spec.directory).protocol];
    const isUrl = typeof url === 'string' && url.length <= URL_LENGTH_MAX && URL.canParse(url);
    if (isUrl && protocols.includes(new URL(url).protocol)) return url;
    throw new AcmeError(`the CA sent "${textOf(url)}" instead of an HTTPS URL`);
  }

  async #fetchDirectory(): Promise<Json> {
    const { clock } = this.#components;
    this.#directoryExpiry = clock.monotonic() + DIRECTORY_TTL_MS;
    try {
      const { json } = await this.get(this.spec.directory);
      if (json.newNonce && json.newAccount && json.newOrder) return json;
      throw new AcmeError('the response lacks the ACME endpoints; check --acme-directory');
    } catch (error) {
      this.#directoryExpiry = clock.monotonic() + DIRECTORY_ERROR_TTL_MS;
      const { retryAfterMs } = factsOf(error);
      throw new AcmeError(
        `cannot read the ACME directory ${this.spec.directory}: ${errorMessage(error)}`,
        { retryAfterMs },
      );
    }
  }

  async #newNonce(signal: AbortSignal): Promise<string> {
    const url = this.checkUrl((await this.directory(signal)).newNonce);
    const nonce = (await this.#send({ method: 'HEAD', url }, signal)).headers['replay-nonce'];
    if (!nonce) throw new AcmeError('the CA sent no nonce');
    return nonce;
  }

  async #send(
    request: Omit<AcmeRequest, 'caPem'>,
    signal: AbortSignal | undefined,
    seconds: number = ROUTE_LIMITS.acmeTimeout.max,
  ): Promise<Reply> {
    const { clock, acmeNetwork } = this.#components;
    const limit = {
      ms: seconds * 1_000,
      signal,
      late: () => new Error(`no response within ${seconds} s`),
    };
    const response = await within(clock, limit, (abort) =>
      acmeNetwork.send({ ...request, caPem: this.spec.caPem }, abort),
    ).catch((error: unknown) => {
      signal?.throwIfAborted();
      throw new AcmeError(
        `the request to ${new URL(request.url).host} failed: ${textOf(errorMessage(error))}`,
      );
    });
    const reply = replyOf(response, clock.now());
    // After a restart of the CA, the other nonces are stale too.
    if (problemType(reply.json) === 'badNonce') this.#nonces.length = 0;
    const nonce = request.method === 'POST' && response.headers['replay-nonce'];
    if (nonce && this.#nonces.push(nonce) > NONCES_KEPT) this.#nonces.shift();
    if (reply.status >= 300) throw errorOf(reply);
    return reply;
  }
}

function replyOf(response: AcmeResponse, now: number): Reply {
  const delayMs = retryAfterMs((name) => response.headers[name] ?? '', now);
  return {
    ...response,
    json: parseJson(response.body),
    retryAfterMs: Number.isNaN(delayMs)
      ? undefined
      : Math.min(Math.max(delayMs, 0), RETRY_AFTER_MAX_MS),
  };
}

function parseJson(body: string): Json {
  try {
    return objectOf(JSON.parse(body));
  } catch {
    return {};
  }
}

function errorOf({ status, json, retryAfterMs }: Reply): AcmeError {
  const type = problemType(json);
  const isRateLimit = status === 429 || type === 'rateLimited';
  const isRetryable = isRateLimit || status === 408 || ['badNonce', 'orderNotReady'].includes(type);
  // A bare 429 is from a load balancer, which limits requests per second.
  const defaultDelayMs = type === 'rateLimited' ? HOUR_MS : 60_000;
  const problem = describeProblem(json);
  return new AcmeError(`the CA responded with HTTP ${status}${problem && `: ${problem}`}`, {
    status,
    type,
    retryAfterMs: retryAfterMs ?? (isRateLimit ? defaultDelayMs : undefined),
    isRejection: status >= 400 && status < 500 && !isRetryable,
  });
}
