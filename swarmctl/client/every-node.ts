import { CliError } from '../base/cli-error.ts';
import { type ApiClient, ApiError, isNotFound } from './client.ts';

/**
 * The answer to a question that only managers answer, for all nodes: from the API that the user chose, if
 * it is one of all nodes, else from the one beside it.
 */
export async function queryEveryNode<T>(
  api: ApiClient,
  ask: (api: ApiClient) => Promise<T>,
): Promise<{ readonly api: ApiClient; readonly answer: T }> {
  const from = async (one: ApiClient) => ({ api: one, answer: await ask(one) });
  try {
    return await from(api).catch(async (error) => {
      if (isNotFound(error)) return from(await api.ofCluster());
      throw error;
    });
  } catch (error) {
    throw await explained(api, error);
  }
}

/** On a worker the answer is no, but it knows the managers. */
async function explained(api: ApiClient, error: unknown): Promise<unknown> {
  if (!(error instanceof ApiError) || !/not a swarm manager/.test(error.message)) return error;
  const { Swarm } = await api.get<{ Swarm?: { RemoteManagers?: { Addr: string }[] | null } }>(
    '/info',
  );
  const [manager] = Swarm?.RemoteManagers ?? [];
  if (!manager) return error;
  const address = manager.Addr.replace(/:\d+$/, '');
  return new CliError(
    `this node is a worker, and only managers have data for all nodes: use -H ssh://root@${address}`,
  );
}
