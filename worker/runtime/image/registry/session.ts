import { SwarmError } from '../../../../common/base/errors.ts';
import type { Reference } from '../../../../common/docker/images/reference.ts';
import { hasCredentials } from '../../../../common/docker/images/registry-auth.ts';
import { basicAuthorization, type Challenge, challengeOf, fetchToken } from './auth.ts';
import { type ConnectionInit, RegistryConnection, type RegistryRequest } from './connection.ts';
import type { RegistryResponse } from './response.ts';

export interface SessionInit extends ConnectionInit {
  /** The scopes of its tokens; by default pull access, and whatever the registry's challenge names. */
  readonly scopes?: readonly string[];
  /** Serves the repository instead of the reference's own registry. */
  readonly mirror?: URL;
}

/**
 * Requests about one repository, authorized as each server demands. Credentials go only to the
 * registry and its token server; a server that it redirects to gets an anonymous token.
 */
export class RegistrySession {
  readonly #path: string;
  /** The path of `/v2/`, which a mirror may have below a prefix. */
  readonly #root: string;
  readonly #init: SessionInit;
  readonly #connection: RegistryConnection;
  /** These two are keyed by origin. */
  readonly #authorizations = new Map<string, string>();
  readonly #renewals = new Map<string, Promise<void>>();
  #ping: Promise<Challenge | undefined> | undefined;

  constructor({ domain, path }: Reference, init: SessionInit) {
    this.#path = path;
    this.#root = `${init.mirror?.pathname.replace(/(\/v2)?\/*$/, '') ?? ''}/v2/`;
    this.#init = init;
    this.#connection = new RegistryConnection(init.mirror ?? domain, init);
  }

  /** `target` is a path below the repository, an absolute path, or a URL that the registry gave. */
  async request(target: string, request: RegistryRequest = {}): Promise<RegistryResponse> {
    const url = /^(\/|https?:)/.test(target) ? target : `${this.#root}${this.#path}/${target}`;
    const own = await this.#connection.origin();
    const token = this.#init.auth?.registrytoken;
    if (token && !this.#authorizations.has(own)) this.#authorizations.set(own, `Bearer ${token}`);
    const challenged = new Set<string>();
    for (;;) {
      const authorizations = new Map(this.#authorizations);
      const response = await this.#connection.fetch(url, { ...request, authorizations });
      const { origin } = response.url;
      const used = authorizations.get(origin);
      // At most the registry and one redirect target.
      if (challenged.has(origin) || challenged.size === 2) return response;
      const challenge = await this.#challenge(response, { isOwn: origin === own, used });
      if (!challenge) return response;
      challenged.add(origin);
      response.discard();
      // Parallel requests that were refused alike share one renewal.
      if (used === this.#authorizations.get(origin) && !this.#renewals.has(origin)) {
        const renewal = this.#authorize(origin, challenge, { isOwn: origin === own });
        this.#renewals.set(
          origin,
          renewal.finally(() => this.#renewals.delete(origin)),
        );
      }
      await this.#renewals.get(origin);
    }
  }

  /** Whether the response is the registry's own, rather than a redirect target's. */
  async isOwn(response: RegistryResponse): Promise<boolean> {
    return response.url.origin === (await this.#connection.origin());
  }

  /** The challenge to meet before the request is repeated; undefined if that would not help. */
  async #challenge(
    response: RegistryResponse,
    { isOwn, used }: { isOwn: boolean; used: string | undefined },
  ): Promise<Challenge | undefined> {
    const { auth } = this.#init;
    const { status } = response;
    const challenge = status === 401 ? challengeOf(response) : undefined;
    if (!isOwn)
      return challenge?.scheme === 'bearer' && challenge.parameters['realm']
        ? challenge
        : undefined;
    if (auth?.registrytoken && !auth.username && !auth.identitytoken) return undefined;
    if (challenge) return challenge;
    // Some registries challenge only at /v2/, and hide private repositories behind a 403 or 404.
    const mayBeHidden =
      status === 401 || status === 403 || (status === 404 && hasCredentials(auth));
    if (used || !mayBeHidden) return undefined;
    this.#ping ??= this.#connection.fetch(this.#root).then((answer) => {
      answer.discard();
      return answer.status === 401 ? challengeOf(answer) : undefined;
    });
    const found = await this.#ping;
    return found?.scheme === 'basic' && !auth?.username ? undefined : found;
  }

  async #authorize(
    origin: string,
    challenge: Challenge,
    { isOwn }: { isOwn: boolean },
  ): Promise<void> {
    const auth = isOwn ? this.#init.auth : undefined;
    if (challenge.scheme === 'basic') {
      const basic = basicAuthorization(auth);
      if (!basic) throw new SwarmError('SWM_UNAUTHENTICATED', 'no basic auth credentials');
      this.#authorizations.set(origin, basic);
      return;
    }
    const named = challenge.parameters['scope']?.split(' ').filter(Boolean) ?? [];
    const pull = isOwn || named.length === 0 ? [`repository:${this.#path}:pull`] : [];
    const scopes = this.#init.scopes ?? [...new Set([...named, ...pull])];
    const token = await fetchToken(this.#connection, challenge, { auth, scopes });
    this.#authorizations.set(origin, `Bearer ${token}`);
  }
}
