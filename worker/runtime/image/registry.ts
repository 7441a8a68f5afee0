import type { Response } from 'undici';
import { familiarName, type Reference } from '../../../common/docker/image-reference.ts';
import { SwarmError } from '../../../common/errors.ts';
import { sha256 } from './content.ts';
import { bytesOf, parseDocument, readDocument } from './documents.ts';
import { checkDocumentLimits } from './image-limits.ts';
import { readErrors } from './registry-errors.ts';
import { RegistrySession, type SessionInit } from './registry-session.ts';
import { type Descriptor, MediaType } from './types.ts';

const ACCEPT = [
  MediaType.ociIndex,
  MediaType.dockerIndex,
  MediaType.ociManifest,
  MediaType.dockerManifest,
].join(', ');

export interface FetchedManifest {
  readonly descriptor: Descriptor;
  readonly data: Buffer;
}

/** One repository at its registry: the OCI distribution protocol, read only. */
export class Repository {
  readonly #reference: Reference;
  readonly #session: RegistrySession;

  constructor(reference: Reference, init: SessionInit) {
    this.#reference = reference;
    this.#session = new RegistrySession(reference, init);
  }

  /** By tag or digest. Throws SWM_NOT_FOUND with Docker's words. */
  async manifest(tagOrDigest: string): Promise<FetchedManifest> {
    const headers = { accept: ACCEPT };
    const response = await this.#session.request(`manifests/${tagOrDigest}`, { headers });
    if (!response.ok) throw await this.#failure(response, tagOrDigest);
    const data = await readDocument(bytesOf(response), `manifest ${tagOrDigest}`);
    checkDocumentLimits(data, `manifest ${tagOrDigest}`);
    const digest = sha256(data);
    const wanted = tagOrDigest.startsWith('sha256:') ? tagOrDigest : digest;
    if (digest !== wanted) {
      throw new SwarmError('SWM_INTERNAL', `manifest verification failed for digest ${wanted}`);
    }
    const mediaType = mediaTypeOf(response, data);
    return { descriptor: { mediaType, digest, size: data.length }, data };
  }

  /** The bytes of a blob from `offset` on. */
  async *blob(digest: string, offset: number): AsyncGenerator<Uint8Array> {
    const headers: Record<string, string> = offset > 0 ? { range: `bytes=${offset}-` } : {};
    let response = await this.#session.request(`blobs/${digest}`, { headers });
    let start = startOf(response, offset);
    if (start === undefined) {
      await response.body?.cancel();
      response = await this.#session.request(`blobs/${digest}`);
      start = 0;
    }
    if (!response.ok || !response.body) throw await this.#failure(response, digest);
    let skip = offset - start;
    for await (const chunk of bytesOf(response)) {
      const part = skip > 0 ? chunk.subarray(skip) : chunk;
      skip = Math.max(0, skip - chunk.length);
      if (part.length > 0) yield part;
    }
  }

  /** A blob that is a small document, as an image's config. */
  async json<T>(digest: string): Promise<T> {
    const data = await readDocument(this.blob(digest, 0), `config ${digest}`);
    if (sha256(data) === digest) return parseDocument(data, `config ${digest}`) as T;
    throw new SwarmError('SWM_INTERNAL', `blob verification failed for digest ${digest}`);
  }

  async #failure(response: Response, wanted: string): Promise<SwarmError> {
    const errors = await readErrors(response);
    if (response.status === 401 || response.status === 403) return this.#denied();
    if (response.status !== 404) return errors.unexpected();
    if (errors.first?.code === 'NAME_UNKNOWN') return this.#denied();
    const name = familiarName(this.#reference);
    const separator = wanted.startsWith('sha256:') ? '@' : ':';
    const message = `manifest for ${name}${separator}${wanted} not found: manifest unknown: ${errors.first?.message ?? 'manifest unknown'}`;
    return new SwarmError('SWM_NOT_FOUND', message);
  }

  #denied(): SwarmError {
    const name = familiarName(this.#reference);
    return new SwarmError(
      'SWM_NOT_FOUND',
      `pull access denied for ${name}, repository does not exist or may require 'docker login'`,
    );
  }
}

/**
 * Where the body of an answer to a request for all from `offset` on begins: some registries send
 * another range, or know none and send all. Undefined when what is wanted is not in it.
 */
function startOf({ headers, status }: Response, offset: number): number | undefined {
  if (status === 416) return undefined;
  if (status !== 206) return 0;
  const [, first] = /^bytes (\d+)-/.exec(headers.get('content-range') ?? '') ?? [];
  const start = first === undefined ? offset : Number(first);
  return start <= offset ? start : undefined;
}

/** Some registries send manifests as plain JSON; the document knows better. */
function mediaTypeOf(response: Response, data: Buffer): string {
  const header = response.headers.get('content-type')?.split(';', 1)[0]?.trim() ?? '';
  const known: readonly string[] = Object.values(MediaType);
  return known.includes(header) ? header : documentType(data);
}

/** Of a manifest or index, by what it says. Throws SWM_NOT_IMPLEMENTED for one that is too old. */
export function documentType(data: Buffer): string {
  const document = JSON.parse(data.toString('utf8')) as {
    mediaType?: string;
    manifests?: unknown;
    schemaVersion?: number;
  };
  if (document.schemaVersion !== 2) {
    throw new SwarmError(
      'SWM_NOT_IMPLEMENTED',
      'the image has a schema version 1 manifest, which is not supported',
      { hint: 'Push it again with a current tool.' },
    );
  }
  return document.mediaType ?? (document.manifests ? MediaType.ociIndex : MediaType.ociManifest);
}
