import { errorMessage, isSwarmError, SwarmError } from '../../../../common/base/errors.ts';
import {
  CredentialHelper,
  HUB_SERVER,
} from '../../../../common/docker/images/credential-helper.ts';
import { DOCKER_HUB, type Reference } from '../../../../common/docker/images/reference.ts';
import { hasCredentials } from '../../../../common/docker/images/registry-auth.ts';
import type { Logger } from '../../../../common/log/logger.ts';
import type { ContentStore } from '../store/content.ts';
import {
  type FetchedManifest,
  manifestOf,
  parseDocument,
  readDocument,
  sha256,
} from '../store/documents.ts';
import { isDigest } from '../store/reference.ts';
import type { RegistryAuth } from '../store/types.ts';
import type { ConnectionInit } from './connection.ts';
import { isRefusal } from './errors.ts';
import { registryDomain } from './host.ts';
import { PullEndpoint, type WantedBlob } from './pull-endpoint.ts';

const HELPER_TIMEOUT_MS = 30_000;

export interface RepositoryInit extends ConnectionInit {
  /** Manifests that are stored here are not downloaded again. */
  readonly content?: Pick<ContentStore, 'has' | 'read'>;
  readonly logger?: Logger;
}

/** One way to reach the repository. */
interface Candidate {
  readonly mirror?: URL;
  /** Opens the endpoint on first use. */
  readonly open: () => Promise<PullEndpoint>;
}

/**
 * A repository to pull from. Requests go to its mirrors in order, then to its registry with the given
 * login, and, if that is refused or missing, with the login from the node's credential helper.
 */
export class Repository {
  readonly #reference: Reference;
  readonly #init: RepositoryInit;
  readonly #candidates: readonly Candidate[];
  /** The candidates before this index have failed. */
  #current = 0;
  #usedLogin = false;
  #helperFailure = '';

  constructor(reference: Reference, init: RepositoryInit) {
    this.#reference = reference;
    this.#init = init;
    const { domain } = reference;
    const mirrors = (init.mirrors ?? []).filter(({ registry }) => registry === domain);
    const hasHelper = init.credentialHelpers?.has(domain) ?? false;
    this.#candidates = [
      // The registry's login is never shown to a mirror.
      ...mirrors.map(({ url }) =>
        this.#candidate(() => this.#askHelper(registryDomain(url.host)), url),
      ),
      ...(hasCredentials(init.auth) || !hasHelper ? [this.#candidate(async () => init.auth)] : []),
      ...(hasHelper ? [this.#candidate(() => this.#askHelper(domain))] : []),
    ];
  }

  /** Whether a manifest was read with a login, so that it must not be shared with other nodes. */
  get isPrivate(): boolean {
    return this.#usedLogin;
  }

  /** By tag or digest; the registry is always asked. Throws SWM_NOT_FOUND with Docker's message. */
  manifest(tagOrDigest: string): Promise<FetchedManifest> {
    return this.#withFallback(async (endpoint) => {
      const { content } = this.#init;
      const mayBeStored = content && (!isDigest(tagOrDigest) || (await content.has(tagOrDigest)));
      const digest = mayBeStored ? await endpoint.resolve(tagOrDigest) : undefined;
      const stored = digest
        ? await content
            ?.read(digest)
            .then(manifestOf)
            .catch(() => undefined)
        : undefined;
      const manifest = stored ?? (await endpoint.manifest(tagOrDigest));
      this.#usedLogin ||= hasCredentials(endpoint.init.auth);
      return manifest;
    });
  }

  /** A tag's digest, by one HEAD to the endpoint in use. Undefined if that fails. */
  resolve(tag: string): Promise<string | undefined> {
    const { open } = this.#candidates[this.#current] as Candidate;
    return open()
      .then((endpoint) => endpoint.resolve(tag))
      .catch(() => undefined);
  }

  /** The bytes of a blob from `offset` on. */
  async *blob(blob: WantedBlob, offset: number): AsyncGenerator<Uint8Array> {
    const { first, rest } = await this.#withFallback(async (endpoint) => {
      const rest = endpoint.blob(blob, offset);
      return { first: await rest.next(), rest };
    });
    const index = this.#current;
    try {
      if (!first.done) yield first.value;
      yield* rest;
    } catch (error) {
      // The caller's retry resumes at the next candidate.
      if (index === this.#current) this.skipMirror();
      throw error;
    } finally {
      await rest.return(undefined);
    }
  }

  /** A blob that is a small document, such as an image config. */
  async json<T>(digest: string): Promise<T> {
    const data = await readDocument(this.blob({ digest }, 0), `config ${digest}`);
    if (sha256(data) === digest) return parseDocument(data, `config ${digest}`) as T;
    throw new SwarmError('SWM_INTERNAL', `blob verification failed for digest ${digest}`);
  }

  /** Gives up the current mirror. False if requests already go to the registry. */
  skipMirror(): boolean {
    if (!this.#candidates[this.#current]?.mirror) return false;
    this.#current++;
    return true;
  }

  async #withFallback<T>(work: (endpoint: PullEndpoint) => Promise<T>): Promise<T> {
    const { logger, signal } = this.#init;
    const notes: string[] = [];
    for (let index = this.#current; ; index++) {
      const { mirror, open } = this.#candidates[index] as Candidate;
      try {
        const result = await work(await open());
        this.#current = index;
        return result;
      } catch (error) {
        if (signal?.aborted) throw error;
        const err = errorMessage(error);
        if (mirror) {
          logger?.info(
            { mirror: mirror.href, err },
            'registry mirror failed, trying the next source',
          );
          if (!isRefusal(error)) notes.push(`mirror ${mirror.host}: ${err}`);
        } else if (index + 1 < this.#candidates.length && isRefusal(error)) {
          notes.push(`with the given login: ${err}`);
        } else {
          // A retry starts with the mirrors again: the registry may never be reachable.
          this.#current = 0;
          throw withNotes(error, [...notes, this.#helperFailure]);
        }
      }
    }
  }

  #candidate(login: () => Promise<RegistryAuth | undefined>, mirror?: URL): Candidate {
    let endpoint: Promise<PullEndpoint> | undefined;
    const create = async () =>
      new PullEndpoint(this.#reference, { ...this.#init, auth: await login(), mirror });
    return { mirror, open: () => (endpoint ??= create()) };
  }

  /** A helper that fails means anonymous access, which is enough for public images. */
  async #askHelper(domain: string): Promise<RegistryAuth | undefined> {
    const { credentialHelpers, env = process.env, logger } = this.#init;
    const name = credentialHelpers?.get(domain);
    if (!name) return undefined;
    const helper = new CredentialHelper(name, { env, timeoutMs: HELPER_TIMEOUT_MS });
    try {
      return await helper.get(domain === DOCKER_HUB ? HUB_SERVER : domain);
    } catch (error) {
      this.#helperFailure = errorMessage(error);
      logger?.warn({ registry: domain, err: this.#helperFailure }, 'credential helper failed');
      return undefined;
    }
  }
}

function withNotes(error: unknown, notes: readonly string[]): unknown {
  const text = notes.filter((note) => note && !note.endsWith(errorMessage(error))).join('; ');
  if (text === '' || !isSwarmError(error)) return error;
  return new SwarmError(error.code, `${error.message} (${text})`, {
    hint: error.hint,
    cause: error,
  });
}
