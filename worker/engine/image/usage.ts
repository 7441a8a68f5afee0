import type { Clock } from '../../../common/async/clock.ts';
import { imageKey } from '../../../common/docker/images/keys.ts';
import type { NamedImage } from '../../runtime/image/store/store.ts';
import type { RegistryAuth } from '../types.ts';
import type { NeededImages } from './types.ts';

/** When images were last used, and which ones the swarm needs. Kept in memory only. */
export class ImageUsage {
  needed: NeededImages = async () => [];
  readonly #clock: Clock;
  readonly #usedAt = new Map<string, number>();
  readonly #logins = new Map<string, { readonly repository: string; auth: RegistryAuth }>();

  constructor(components: { clock: Clock }) {
    this.#clock = components.clock;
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
  async isNeeded({ id, manifestDescriptor, names, pulled }: NamedImage): Promise<boolean> {
    const references = [id, ...names.map(({ name }) => name), ...(pulled ? [pulled.from] : [])];
    const digests = [manifestDescriptor.digest, ...names.map(({ repoDigest }) => repoDigest)];
    const keys = new Set([...references.map(imageKey), ...digests.filter(Boolean)]);
    return (await this.needed([...keys], !pulled)).length > 0;
  }
}
