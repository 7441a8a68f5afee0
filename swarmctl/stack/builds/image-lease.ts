import { randomUUID } from 'node:crypto';
import { Mutex } from '../../../common/async/semaphore.ts';
import {
  type ImageLeaseRequest,
  LEASE_RENEWAL_MS,
} from '../../../common/docker/images/image-lease.ts';
import type { ApiClient } from '../../client/client.ts';
import { stackPath } from '../api.ts';

/** Keeps the manager from collecting the images of a deploy that has not been sent yet. */
export class ImageLease {
  readonly #api: ApiClient;
  readonly #stack: string;
  readonly #id = randomUUID();
  readonly #images = new Set<string>();
  readonly #requests = new Mutex();
  #renewal: NodeJS.Timeout | undefined;

  constructor(api: ApiClient, stack: string) {
    this.#api = api;
    this.#stack = stack;
  }

  async add(references: readonly string[]): Promise<void> {
    for (const reference of references) this.#images.add(reference);
    this.#renewal ??= setInterval(() => void this.#send(), LEASE_RENEWAL_MS).unref();
    await this.#send();
  }

  async release(): Promise<void> {
    clearInterval(this.#renewal);
    if (this.#images.size === 0) return;
    this.#images.clear();
    await this.#send();
  }

  /** Never rejects: 0.4.0 has no leases, and the next renewal makes up for a lost one. */
  #send(): Promise<void> {
    return this.#requests.run(async () => {
      const body: ImageLeaseRequest = { ID: this.#id, Images: [...this.#images] };
      const options = { body, signal: AbortSignal.timeout(LEASE_RENEWAL_MS) };
      await this.#api.stream('POST', stackPath(this.#stack, 'image-lease'), options).then(
        (answer) => answer.resume(),
        () => undefined,
      );
    });
  }
}
