import type { NodeObject, Swarm } from '../../../common/api/docker/objects.ts';
import { systemClock } from '../../../common/async/clock.ts';
import { retry } from '../../../common/async/retry.ts';
import { ApiError } from '../../client/client.ts';
import type { Cluster } from './plan/membership.ts';
import type { Machine } from './remote/machine.ts';

const ELECTION_TIMEOUT_MS = 15_000;

/** A manager's API: the current context, or a machine's root session. */
export interface ManagerApi {
  get<T>(path: string): Promise<T>;
}

export function apiOf(machine: Machine): ManagerApi {
  return { get: (path) => machine.api('GET', path) };
}

/** Leaves out the records of unfinished joins, which have no hostname and expire. */
export function readCluster(api: ManagerApi): Promise<Cluster & { readonly info: Swarm }> {
  const isRetryable = (error: unknown) =>
    error instanceof ApiError && error.status >= 500 && !/not a swarm manager/.test(error.message);
  const policy = { delayMs: 500, timeoutMs: ELECTION_TIMEOUT_MS, isRetryable };
  return retry(systemClock, policy, async () => {
    const nodes = await api.get<NodeObject[]>('/nodes');
    const info = await api.get<Swarm>('/swarm');
    return { info, nodes: nodes.filter((node) => node.Description.Hostname || node.ManagerStatus) };
  });
}
