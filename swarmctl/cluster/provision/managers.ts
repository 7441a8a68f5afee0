import type {
  ClusterSpec,
  NodeObject,
  NodeSpec,
  Swarm,
} from '../../../common/api/docker/objects.ts';
import { systemClock } from '../../../common/async/clock.ts';
import { retry } from '../../../common/async/retry.ts';
import { ApiError } from '../../client/client.ts';
import { FAILOVER_TIMEOUT_MS } from '../../client/poll.ts';
import { apiOf, readCluster } from './cluster-reader.ts';
import type { Facts } from './facts/facts.ts';
import type { Cluster } from './plan/membership.ts';
import { isManager } from './plan/plan.ts';
import type { Machine } from './remote/machine.ts';

const CLUSTER_SOCKET = '/run/swarm/cluster.sock';

/** The cluster's API, through the root session of any manager that answers. Requests must be idempotent. */
export class Managers {
  /** The one that answered last comes first. */
  #machines: readonly Machine[];

  /** Those of `members` that are managers, and whose machines were inspected. */
  static among(
    members: readonly { readonly node: NodeObject; readonly facts: Facts | undefined }[],
    machineOf: (name: string) => Machine,
  ): Managers {
    const machines = members
      .flatMap(({ node, facts }) => (facts && isManager(node) ? facts : []))
      .sort((a, b) => Number(!a.info) - Number(!b.info));
    return new Managers(machines.map(({ name }) => machineOf(name)));
  }

  constructor(machines: readonly Machine[]) {
    this.#machines = machines;
  }

  get<T>(path: string): Promise<T> {
    return this.request('GET', path);
  }

  request<T>(method: 'GET' | 'POST' | 'DELETE', path: string): Promise<T> {
    return this.#onManager((manager) => manager.api<T>(method, path));
  }

  /** A route of the cluster API, which covers the engines of all nodes. */
  getFromAllNodes<T>(path: string): Promise<T> {
    return this.#onManager((manager) => manager.api<T>('GET', path, { socket: CLUSTER_SOCKET }));
  }

  cluster(): Promise<Cluster> {
    return this.#onManager((manager) => readCluster(apiOf(manager)));
  }

  /** Writes the cluster's spec, unless `change` returns undefined. */
  updateSpec(change: (spec: ClusterSpec) => ClusterSpec | undefined): Promise<void> {
    return this.#update('/swarm', change);
  }

  /** Changes fields of a node's spec, unless they have these values. */
  updateNode(id: string, fields: Partial<Pick<NodeSpec, 'Availability' | 'Role'>>): Promise<void> {
    return this.#update<NodeSpec>(`/nodes/${id}`, (spec) => {
      const changed = { ...spec, ...fields };
      const isSame = changed.Role === spec.Role && changed.Availability === spec.Availability;
      return isSame ? undefined : changed;
    });
  }

  /** Undefined without autolock. */
  async unlockKey(): Promise<string | undefined> {
    const { Spec } = await this.get<Swarm>('/swarm');
    if (!Spec.EncryptionConfig?.AutoLockManagers) return undefined;
    return (await this.get<{ UnlockKey: string }>('/swarm/unlockkey')).UnlockKey;
  }

  #update<Spec>(path: string, change: (spec: Spec) => Spec | undefined): Promise<void> {
    const isRetryable = (error: unknown) => !isRefusal(error);
    return retry(systemClock, { delayMs: 1_000, timeoutMs: FAILOVER_TIMEOUT_MS, isRetryable }, () =>
      this.#onManager(async (manager) => {
        const stored = await manager.api<{ Spec: Spec; Version: Swarm['Version'] }>('GET', path);
        const body = change(stored.Spec);
        const url = `${path}/update?version=${stored.Version.Index}`;
        if (body) await manager.api('POST', url, { body });
      }),
    );
  }

  async #onManager<T>(request: (manager: Machine) => Promise<T>): Promise<T> {
    let failure: unknown;
    for (const manager of this.#machines) {
      try {
        const result = await request(manager);
        this.#machines = [...new Set([manager, ...this.#machines])];
        return result;
      } catch (cause) {
        if (isRefusal(cause)) throw cause;
        failure ??= cause;
      }
    }
    throw failure;
  }
}

/** Every manager would give the same response. */
function isRefusal(error: unknown): boolean {
  return error instanceof ApiError && error.status < 500;
}
