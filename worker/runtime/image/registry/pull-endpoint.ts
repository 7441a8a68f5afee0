import { isSwarmError, SwarmError } from '../../../../common/base/errors.ts';
import { familiarName, type Reference } from '../../../../common/docker/images/reference.ts';
import { IMAGE_LIMITS } from '../../../../common/limits/image.ts';
import { documentType, type FetchedManifest, readDocument, sha256 } from '../store/documents.ts';
import { isDigest } from '../store/reference.ts';
import { type Descriptor, MediaType } from '../store/types.ts';
import { challengeOf } from './auth.ts';
import { errorText, readErrors } from './errors.ts';
import type { RegistryResponse } from './response.ts';
import { RegistrySession, type SessionInit } from './session.ts';

const ACCEPT = [
  MediaType.ociIndex,
  MediaType.dockerIndex,
  MediaType.ociManifest,
  MediaType.dockerManifest,
].join(', ');
const MANIFEST_TIMEOUT_MS = 60_000;
/** Short enough to leave time for the registry behind a mirror that hangs. */
const MIRROR_MANIFEST_TIMEOUT_MS = 10_000;
/** Registries give these reasons for a missing repository too. */
const GENERIC_DENIAL = /^(authentication required|requested access to the resource is denied|)$/i;

/** The size tells a gzip blob from a gzip-encoded response; `urls` locate a foreign layer. */
export type WantedBlob = Pick<Descriptor, 'digest'> & Partial<Pick<Descriptor, 'size' | 'urls'>>;

/** The read side of the OCI distribution protocol: one repository at one server, with one login. */
export class PullEndpoint {
  readonly init: SessionInit;
  readonly #reference: Reference;
  readonly #session: RegistrySession;

  constructor(reference: Reference, init: SessionInit) {
    this.init = init;
    this.#reference = reference;
    this.#session = new RegistrySession(reference, init);
  }

  /**
   * The digest of a manifest, by a HEAD request, which does not count towards pull quotas. Undefined
   * if it takes a GET to find out, or to learn the reason for a refusal.
   */
  async resolve(tagOrDigest: string): Promise<string | undefined> {
    const response = await this.#askForManifest('HEAD', tagOrDigest);
    if (response.status === 429 || response.status > 501) throw await this.#failure(response, '');
    response.discard();
    if (!response.ok) return undefined;
    const digest = isDigest(tagOrDigest) ? tagOrDigest : response.header('docker-content-digest');
    return isDigest(digest) ? digest : undefined;
  }

  /** Throws SWM_NOT_FOUND with Docker's message. */
  async manifest(tagOrDigest: string): Promise<FetchedManifest> {
    const response = await this.#askForManifest('GET', tagOrDigest);
    const name = `${familiarName(this.#reference)}${isDigest(tagOrDigest) ? '@' : ':'}${tagOrDigest}`;
    if (!response.ok)
      throw await this.#failure(response, `manifest for ${name} not found: manifest unknown`);
    const data = await readDocument(response.decoded(), `manifest ${tagOrDigest}`);
    const mediaType = documentType(
      data,
      `the manifest of ${name}`,
      response.header('content-type'),
    );
    const digest = sha256(data);
    if (tagOrDigest.includes(':') && digest !== tagOrDigest) {
      throw new SwarmError(
        'SWM_INTERNAL',
        `manifest verification failed for digest ${tagOrDigest}`,
      );
    }
    return { descriptor: { mediaType, digest, size: data.length }, data };
  }

  /** The bytes of a blob from `offset` on. */
  async *blob(blob: WantedBlob, offset: number): AsyncGenerator<Uint8Array> {
    const urls = Array.isArray(blob.urls) ? blob.urls.filter((url) => /^https?:/.test(url)) : [];
    const targets = [`blobs/${blob.digest}`, ...urls.slice(0, IMAGE_LIMITS.layerUrls.max)];
    const { response, start } = await this.#openAny(targets, blob, offset);
    // Object stores label a stored gzip file as gzip-encoded.
    const isStored = blob.size === start + Number(response.header('content-length') || Number.NaN);
    let skip = offset - start;
    for await (const chunk of isStored ? response.raw : response.decoded()) {
      const part = skip > 0 ? chunk.subarray(skip) : chunk;
      skip = Math.max(0, skip - chunk.length);
      if (part.length > 0) yield part;
    }
  }

  async #openAny(targets: readonly string[], blob: WantedBlob, offset: number) {
    for (const target of targets.slice(0, -1)) {
      try {
        return await this.#open(target, blob, offset);
      } catch (error) {
        if (!isSwarmError(error)) throw error;
      }
    }
    return this.#open(targets.at(-1) as string, blob, offset);
  }

  async #open(target: string, { digest }: WantedBlob, offset: number) {
    const headers: Record<string, string> = offset > 0 ? { range: `bytes=${offset}-` } : {};
    let response = await this.#session.request(target, { headers });
    let start = startOf(response, offset);
    if (start === undefined) {
      response.discard();
      response = await this.#session.request(target);
      start = 0;
    }
    if (response.ok) return { response, start };
    if (response.status === 404 || (await this.#session.isOwn(response))) {
      const name = familiarName(this.#reference);
      throw await this.#failure(response, `blob ${digest} of ${name} not found: blob unknown`);
    }
    // Worth a retry: the signed URL of a blob store may have expired.
    const { message } = (await readErrors(response)).unexpected();
    throw new SwarmError('SWM_UNAVAILABLE', `blob store ${response.url.host}: ${message}`);
  }

  #askForManifest(method: 'GET' | 'HEAD', tagOrDigest: string): Promise<RegistryResponse> {
    const timeoutMs = this.init.mirror ? MIRROR_MANIFEST_TIMEOUT_MS : MANIFEST_TIMEOUT_MS;
    const request = { method, headers: { accept: ACCEPT }, timeoutMs };
    return this.#session.request(`manifests/${tagOrDigest}`, request);
  }

  async #failure(response: RegistryResponse, notFound: string): Promise<SwarmError> {
    const { first, unexpected } = await readErrors(response);
    const { status } = response;
    if (![401, 403, 404].includes(status)) return unexpected();
    if (status === 404 && first?.code !== 'NAME_UNKNOWN') {
      return new SwarmError(
        'SWM_NOT_FOUND',
        first?.message ? `${notFound}: ${first.message}` : notFound,
      );
    }
    const denied = `pull access denied for ${familiarName(this.#reference)}`;
    const { error, error_description: description } = challengeOf(response)?.parameters ?? {};
    const stated = first && !GENERIC_DENIAL.test(first.message) ? errorText(first) : undefined;
    const reason = stated ?? description ?? (error === 'invalid_token' ? 'invalid token' : '');
    if (reason && status !== 404 && error !== 'insufficient_scope') {
      const code = status === 401 ? 'SWM_UNAUTHENTICATED' : 'SWM_NOT_FOUND';
      return new SwarmError(code, `${denied}: ${reason}`);
    }
    const guess = `${denied}, repository does not exist or may require 'docker login'`;
    return new SwarmError('SWM_NOT_FOUND', first ? `${guess}: ${errorText(first)}` : guess);
  }
}

/**
 * The offset at which the response to a range request begins: some registries send another range, or
 * the whole blob. Undefined if the response does not contain `offset`.
 */
function startOf(response: RegistryResponse, offset: number): number | undefined {
  if (offset > 0 && [400, 416, 501].includes(response.status)) return undefined;
  if (response.status !== 206) return 0;
  const [, first] = /^bytes[ =](\d+)-/.exec(response.header('content-range')) ?? [];
  const start = first === undefined ? offset : Number(first);
  return start <= offset ? start : undefined;
}
