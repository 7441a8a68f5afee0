import { SwarmError } from '../../../../common/base/errors.ts';
import { familiarName, type Reference } from '../../../../common/docker/images/reference.ts';
import type { Descriptor } from '../store/types.ts';
import { challengeOf } from './auth.ts';
import { httpUrl } from './connection.ts';
import { errorText, readErrors } from './errors.ts';
import type { RegistryResponse } from './response.ts';
import { RegistrySession, type SessionInit } from './session.ts';

/** One repository at its registry: what the OCI distribution protocol has for writing. */
export class PushTarget {
  readonly #reference: Reference;
  readonly #session: RegistrySession;

  /** `sources` are repositories of the same registry that blobs may be taken from. */
  constructor(
    reference: Reference,
    init: Omit<SessionInit, 'scopes'> & { readonly sources: readonly string[] },
  ) {
    const { sources, ...rest } = init;
    const read = sources.map((path) => `repository:${path}:pull`);
    const scopes = [`repository:${reference.path}:pull,push`, ...read];
    this.#reference = reference;
    this.#session = new RegistrySession(reference, { ...rest, scopes });
  }

  /** Throws when the registry cannot be reached, or gives no access to these credentials. */
  async connect(): Promise<void> {
    const response = await this.#session.request('/v2/');
    response.discard();
  }

  /** False also when the registry does not tell: then it says why when the upload begins. */
  async has(digest: string): Promise<boolean> {
    const response = await this.#session.request(`blobs/${digest}`, { method: 'HEAD' });
    response.discard();
    return response.ok;
  }

  /**
   * Where to upload a blob to; undefined when the registry has taken it from `source`, another of its
   * repositories.
   */
  async begin(digest: string, source: string | undefined): Promise<string | undefined> {
    const query = source ? `?${new URLSearchParams({ mount: digest, from: source })}` : '';
    const response = await this.#session.request(`blobs/uploads/${query}`, { method: 'POST' });
    await this.#check(response);
    response.discard();
    if (response.status === 201) return undefined;
    const location = response.header('location');
    if (location) return httpUrl(location, response.url.href).href;
    const message = `${this.#reference.domain} did not return an upload location`;
    throw new SwarmError('SWM_UNAVAILABLE', message);
  }

  /** `content` is called again when the upload has to be authorized again. */
  async upload(
    location: string,
    { digest, size }: Pick<Descriptor, 'digest' | 'size'>,
    content: () => AsyncIterable<Uint8Array>,
  ): Promise<void> {
    const separator = location.includes('?') ? '&' : '?';
    const url = `${location}${separator}digest=${encodeURIComponent(digest)}`;
    const headers = { 'content-type': 'application/octet-stream', 'content-length': `${size}` };
    const response = await this.#session.request(url, { method: 'PUT', headers, body: content });
    await this.#check(response);
    response.discard();
  }

  async putManifest(tag: string, mediaType: string, data: Buffer): Promise<void> {
    const headers = { 'content-type': mediaType };
    const request = { method: 'PUT', headers, body: data } as const;
    const response = await this.#session.request(`manifests/${tag}`, request);
    await this.#check(response);
    response.discard();
  }

  /** Throws what the registry says, if it refuses: SWM_PERMISSION_DENIED, SWM_UNAUTHENTICATED, … */
  async #check(response: RegistryResponse): Promise<void> {
    if (response.ok) return;
    const { first, unexpected } = await readErrors(response);
    const { parameters } = challengeOf(response) ?? {};
    const isShort = parameters?.['error'] === 'insufficient_scope';
    const hint = `Log in to ${this.#reference.domain} with an account that has push access to ${familiarName(this.#reference)}.`;
    if (response.status === 403 || isShort) {
      const text = 'denied: requested access to the resource is denied';
      throw new SwarmError('SWM_PERMISSION_DENIED', first && !isShort ? errorText(first) : text, {
        hint,
      });
    }
    if (response.status === 401) {
      const text = first ? errorText(first) : 'unauthorized: authentication required';
      throw new SwarmError('SWM_UNAUTHENTICATED', text, { hint });
    }
    if (response.status >= 500 || response.status === 429 || !first?.code) throw unexpected();
    throw new SwarmError('SWM_INVALID_ARGUMENT', errorText(first));
  }
}
