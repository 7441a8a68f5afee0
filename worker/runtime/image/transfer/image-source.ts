import type { Clock } from '../../../../common/async/clock.ts';
import { endsWithin } from '../../../../common/async/deadline.ts';
import { errorMessage, isSwarmError, SwarmError } from '../../../../common/base/errors.ts';
import type { Reference } from '../../../../common/docker/images/reference.ts';
import { PRIVATE_LABEL } from '../exchange/blob-source.ts';
import type { Exchange } from '../exchange/exchange.ts';
import { isRefusal } from '../registry/errors.ts';
import type { Repository } from '../registry/registry.ts';
import type { ContentStore } from '../store/content.ts';
import {
  type FetchedManifest,
  manifestOf,
  parseDocument,
  parseManifest,
} from '../store/documents.ts';
import { isIndexType, type Platform } from '../store/types.ts';

/** After this, members are asked too. */
const REGISTRY_TIMEOUT_MS = 1_000;
/** The same with `asksRegistryFirst`. */
const REGISTRY_FIRST_TIMEOUT_MS = 15_000;
/** As `stack deploy` tags the images that it builds. */
const BUILD_TAG = /^[0-9a-f]{12}$/;
const BUILT_REPOSITORIES_MAX = 10_000;

export interface ImageSourceInit {
  readonly repository: Repository | undefined;
  /**
   * A registry's refusal is final. Tasks do without this: a local-only image has a name that its
   * registry does not know.
   */
  readonly asksRegistryFirst?: boolean | undefined;
}

export interface ImageSourceComponents {
  readonly clock: Clock;
  readonly content: ContentStore;
  readonly exchange?: Exchange | undefined;
  /** Repositories whose last image with a build's tag came from a peer, and not from the registry. */
  readonly builtRepositories: Set<string>;
}

/**
 * Where one image comes from: its registry, or the members of the swarm when that does not have it or
 * does not answer. Those are asked by digest only, since anybody can say what a tag stands for.
 */
export class ImageSource {
  readonly #parts: ImageSourceComponents;
  readonly #asksRegistryFirst: boolean;
  #repository: Repository | undefined;
  #origin: string | undefined;

  constructor(components: ImageSourceComponents, init: ImageSourceInit) {
    this.#parts = components;
    this.#repository = init.repository;
    this.#asksRegistryFirst = init.asksRegistryFirst ?? false;
  }

  /** Undefined for an image that only members have. */
  get repository(): Repository | undefined {
    return this.#repository;
  }

  /** The member that had its manifest. */
  get origin(): string | undefined {
    return this.#origin;
  }

  /** The manifest or index that the reference stands for. Throws what the registry says. */
  async top({ digest, domain, path, tag }: Reference): Promise<FetchedManifest> {
    if (!this.#repository) {
      if (digest) return this.manifest(digest);
      throw new SwarmError('SWM_NOT_FOUND', `No such image: sha256:${tag}`, {
        hint: 'The image is not on this node and cannot be pulled by ID. Tag it and use the tag.',
      });
    }
    const asked = this.#repository.manifest(digest ?? tag ?? 'latest');
    if (!digest) return asked;
    const { builtRepositories } = this.#parts;
    const name = `${domain}/${path}`;
    const mayBeBuilt = !this.#asksRegistryFirst && BUILD_TAG.test(tag ?? '');
    // Each node of a rollout would wait for the registry again. Its answer still corrects the guess.
    asked.then(
      () => builtRepositories.delete(name),
      () => {},
    );
    const early = mayBeBuilt && builtRepositories.has(name) && (await this.#held(digest));
    if (early) {
      this.#repository = undefined;
      return early;
    }
    const ms = this.#asksRegistryFirst ? REGISTRY_FIRST_TIMEOUT_MS : REGISTRY_TIMEOUT_MS;
    const isFinal = (error: unknown) => this.#asksRegistryFirst && isRefusal(error);
    if (await endsWithin(this.#parts.clock, ms, asked).catch(isFinal)) return asked;
    const held = await this.#held(digest);
    if (held) this.#repository = undefined;
    if (held && mayBeBuilt && builtRepositories.size < BUILT_REPOSITORIES_MAX)
      builtRepositories.add(name);
    return held ?? asked.catch((error) => withExchangeReason(error, this.#exchangeReason));
  }

  /** One that the index names. */
  async manifest(digest: string): Promise<FetchedManifest> {
    if (this.#repository) return this.#repository.manifest(digest);
    const held = await this.#held(digest);
    if (held) return held;
    throw new SwarmError(
      'SWM_NOT_FOUND',
      `manifest ${digest} is missing, and ${this.#exchangeReason}`,
    );
  }

  /** The platform in an image config, before the image is stored. */
  async config(digest: string): Promise<Partial<Platform> | null> {
    const { content, exchange } = this.#parts;
    if (await content.has(digest)) return content.readJson(digest);
    if (this.#repository) return this.#repository.json(digest);
    const found = await exchange?.document(digest);
    if (found) return parseDocument(found.data, `config ${digest}`) as Partial<Platform> | null;
    throw new SwarmError(
      'SWM_NOT_FOUND',
      `config ${digest} is missing, and ${this.#exchangeReason}`,
    );
  }

  get #exchangeReason(): string {
    return this.#parts.exchange
      ? 'no other node could provide the image'
      : 'this node does not fetch images from other nodes because image-exchange is false';
  }

  async #held(digest: string): Promise<FetchedManifest | undefined> {
    const { exchange } = this.#parts;
    const own = await this.#own(digest);
    const found = own ? { data: own, nodeId: undefined } : await exchange?.document(digest);
    if (!found) return undefined;
    const { data, nodeId } = found;
    this.#origin = nodeId ?? this.#origin;
    return manifestOf(data);
  }

  /** Not the manifest of a pull that was cut off: it says nothing of who has the layers. */
  async #own(digest: string): Promise<Buffer | undefined> {
    const { content } = this.#parts;
    const info = await content.info(digest);
    if (!info || info.labels[PRIVATE_LABEL]) return undefined;
    const data = await content.read(digest);
    const layers = isIndexType(manifestOf(data).descriptor.mediaType)
      ? []
      : parseManifest(data).layers;
    const present = await Promise.all(layers.map((layer) => content.has(layer.digest)));
    return present.every(Boolean) ? data : undefined;
  }
}

/** The image may have been made on a node that is away: the registry alone is not to blame. */
function withExchangeReason(error: unknown, why: string): never {
  const { code, hint = '' } = isSwarmError(error) ? error : { code: 'SWM_UNAVAILABLE' as const };
  const message = `${errorMessage(error)}, and ${why}`;
  throw new SwarmError(code, message, { cause: error, ...(hint ? { hint } : {}) });
}
