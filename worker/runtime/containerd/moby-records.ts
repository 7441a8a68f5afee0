import type { Logger } from '../../../common/log/logger.ts';
import { Container } from '../../../proto/gen/containerd/containers.ts';
import type { ContainerdClient } from './client.ts';
import { ignoreNotFound, isAlreadyExists } from './errors.ts';

const MOBY = { namespace: 'moby' };

/**
 * A stub of each container in Docker's containerd namespace, where cAdvisor looks it up before it
 * collects metrics. Moving the containers there would orphan existing snapshots and tasks. Only for a
 * private containerd, which no Docker shares. A failure is logged: no container depends on its stub.
 */
export class MobyRecords {
  readonly #client: ContainerdClient;
  readonly #logger: Logger;

  constructor(components: { client: ContainerdClient; logger: Logger }) {
    this.#client = components.client;
    this.#logger = components.logger;
  }

  async add({ id, runtime, spec }: Pick<Container, 'id' | 'runtime' | 'spec'>): Promise<void> {
    const { containers } = this.#client;
    // cAdvisor reads only `root.path`, and skips disk usage if it is empty.
    const stub = { typeUrl: spec?.typeUrl ?? '', value: Buffer.from('{"root":{"path":""}}') };
    const container = Container.fromPartial({ id, runtime, spec: stub });
    await this.#client.call(containers.create, { container }, MOBY).catch((error) => {
      if (!isAlreadyExists(error)) this.#warn(error);
    });
  }

  async remove(id: string): Promise<void> {
    const { containers } = this.#client;
    const removed = this.#client.call(containers.delete, { id }, MOBY);
    await ignoreNotFound(removed).catch((error) => this.#warn(error));
  }

  /** Adds the stubs of containers from older releases, and removes those that a crash left. */
  async reconcile(): Promise<void> {
    const { containers } = this.#client;
    const list = async (init = {}) =>
      (await this.#client.call(containers.list, { filters: [] }, init)).containers;
    try {
      const [wanted, stubs] = await Promise.all([list(), list(MOBY)]);
      const stale = new Set(stubs.map(({ id }) => id));
      for (const container of wanted) if (!stale.delete(container.id)) await this.add(container);
      for (const id of stale) await this.remove(id);
    } catch (error) {
      this.#warn(error);
    }
  }

  #warn(err: unknown): void {
    this.#logger.warn({ err }, 'failed to update the moby namespace: cAdvisor may miss containers');
  }
}
