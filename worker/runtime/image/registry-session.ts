import type { RequestInit, Response } from 'undici';
import type { Reference } from '../../../common/docker/image-reference.ts';
import { SwarmError } from '../../../common/errors.ts';
import { basicAuthorization, type Challenge, fetchToken, parseChallenge } from './auth.ts';
import { type ConnectionInit, RegistryConnection } from './registry-connection.ts';
import type { RegistryAuth } from './types.ts';

export interface SessionInit extends ConnectionInit {
  readonly auth?: RegistryAuth | undefined;
  /** What is wanted of the token server; without it, what the registry says, which is to read. */
  readonly scopes?: readonly string[];
}

export interface SessionRequest {
  readonly method?: string;
  readonly headers?: Record<string, string>;
  /** Called again when the request has to be repeated. */
  readonly body?: () => RequestInit['body'];
}

/** Requests about one repository, authorized in the way that its registry asks for. */
export class RegistrySession {
  readonly #path: string;
  readonly #init: SessionInit;
  readonly #connection: RegistryConnection;
  #authorization: string | undefined;
  #renewing: Promise<void> | undefined;

  constructor({ domain, path }: Reference, init: SessionInit) {
    this.#path = path;
    this.#init = init;
    this.#connection = new RegistryConnection(domain, init);
    if (init.auth?.registrytoken) this.#authorization = `Bearer ${init.auth.registrytoken}`;
  }

  /** `target` is a path below the repository, an absolute one, or a URL that the registry gave. */
  async request(target: string, request: SessionRequest = {}): Promise<Response> {
    const used = this.#authorization;
    const response = await this.#send(target, request);
    if (response.status !== 401) return response;
    const challenge = parseChallenge(response.headers.get('www-authenticate') ?? '');
    if (!challenge) return response;
    await response.body?.cancel();
    // Parallel requests that were refused alike share one renewal.
    if (used === this.#authorization) {
      this.#renewing ??= this.#authorize(challenge).finally(() => {
        this.#renewing = undefined;
      });
    }
    await this.#renewing;
    return this.#send(target, request);
  }

  #send(target: string, { body, ...request }: SessionRequest): Promise<Response> {
    const url = /^(\/|https?:)/.test(target) ? target : `/v2/${this.#path}/${target}`;
    const sent = body ? { ...request, body: body(), duplex: 'half' as const } : request;
    return this.#connection.fetch(url, sent, this.#authorization);
  }

  async #authorize(challenge: Challenge): Promise<void> {
    const { auth } = this.#init;
    if (challenge.scheme === 'basic') {
      const basic = basicAuthorization(auth);
      if (!basic) throw new SwarmError('SWM_UNAUTHENTICATED', 'no basic auth credentials');
      this.#authorization = basic;
      return;
    }
    const asked = challenge.parameters['scope'] || `repository:${this.#path}:pull`;
    const scopes = this.#init.scopes ?? [asked];
    const token = await fetchToken(this.#connection, challenge, { auth, scopes });
    this.#authorization = `Bearer ${token}`;
  }
}
