import type { Clock } from '../../../common/async/clock.ts';
import { LEASE_RENEWAL_MS } from '../../../common/docker/images/image-lease.ts';
import { imageKey } from '../../../common/docker/images/keys.ts';
import type { NamedImage } from '../../runtime/image/store/store.ts';
import { stackOf } from '../../runtime/image/store/types.ts';
import type { RegistryAuth } from '../types.ts';
import { ImageLeases } from './gc/leases.ts';
import type { NeededImages } from './types.ts';

/** Fits the size limit of a request to the leader. */
const KEYS_PER_QUERY = 500;

/** When images were last used, and which ones the swarm needs. Kept in memory only. */
export class ImageUsage {
  needed: NeededImages = async () => [];
  isInSwarm = (): boolean => true;
  readonly leases: ImageLeases;
  /** Monotonic: by then, running deploys have renewed the leases that a restart lost. */
  readonly #leasesKnownAt: number;
  readonly #holds = new Set<{ readonly imageId: string }>();
  readonly #clock: Clock;
  readonly #usedAt = new Map<string, number>();
  readonly #logins = new Map<string, { readonly repository: string; auth: RegistryAuth }>();

  constructor(components: { clock: Clock }) {
    this.#clock = components.clock;
    this.leases = new ImageLeases(components);
    this.#leasesKnownAt = this.#clock.monotonic() + 3 * LEASE_RENEWAL_MS;
  }

  touch(imageId: string): void {
    this.#usedAt.set(imageId, this.#clock.now());
  }

  forget(imageId: string): void {
    this.#usedAt.delete(imageId);
    this.#logins.delete(imageId);
  }

  /** Keeps the login of a pull for asking the registry later. Tokens expire, so it replaces older ones. */
  pulledWith(imageId: string, repository: string, auth: RegistryAuth): void {
    this.#logins.set(imageId, { repository, auth });
    for (const login of this.#logins.values())
      if (login.repository === repository) login.auth = auth;
  }

  loginOf(imageId: string, repository: string): RegistryAuth | undefined {
    const login = this.#logins.get(imageId);
    return login?.repository === repository ? login.auth : undefined;
  }

  usedAt(imageId: string): number {
    return this.#usedAt.get(imageId) ?? 0;
  }

  /** Whether a task or a service needs the image. Rejects when the managers cannot be asked. */
  async isNeeded(image: NamedImage): Promise<boolean> {
    return (await this.needed(keysOf(image), !image.pulled)).length > 0;
  }

  /** The same for many local-only images. */
  async neededAmong(images: readonly NamedImage[]): Promise<Set<NamedImage>> {
    const keys = images.flatMap(keysOf);
    const needed = new Set<string>();
    while (keys.length > 0)
      for (const key of await this.needed(keys.splice(0, KEYS_PER_QUERY), true)) needed.add(key);
    return new Set(images.filter((image) => keysOf(image).some((key) => needed.has(key))));
  }

  /** Keeps an image from being collected until `action` ends. */
  async holding<T>(imageId: string, action: () => Promise<T>): Promise<T> {
    const hold = { imageId };
    this.#holds.add(hold);
    try {
      return await action();
    } finally {
      this.#holds.delete(hold);
    }
  }

  /** Whether a running deploy or another operation may be about to use the image. */
  isHeld(image: NamedImage): boolean {
    const mayHaveLostLease =
      this.#clock.monotonic() < this.#leasesKnownAt && !this.#usedAt.has(image.id);
    if (mayHaveLostLease && stackOf(image.config)) return true;
    return (
      [...this.#holds].some(({ imageId }) => imageId === image.id) ||
      this.leases.covers(keysOf(image))
    );
  }
}

function keysOf({ id, manifestDescriptor, names, pulled }: NamedImage): string[] {
  const references = [id, ...names.map(({ name }) => name), ...(pulled ? [pulled.from] : [])];
  const digests = [manifestDescriptor.digest, ...names.map(({ repoDigest }) => repoDigest)];
  return [...new Set([...references.map(imageKey), ...digests.filter(Boolean)])];
}
