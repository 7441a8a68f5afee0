import type { Info } from '../../../common/api/docker/objects.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import { CliError } from '../../base/cli-error.ts';
import type { ApiClient } from '../../client/client.ts';
import { DEFAULT_CONTEXT, selectContext } from '../../contexts/selection.ts';
import { listContexts, newContext, readContext, type StoredContext } from '../../contexts/store.ts';
import type { Caller, Context } from '../../output/context.ts';
import { readCluster } from './cluster-reader.ts';
import { contextsOf } from './inventory.ts';

interface ContextRequest {
  /** The value of `--name`. */
  readonly name: string | undefined;
  readonly clusterId: string | undefined;
  readonly hostname: string;
  readonly host: string;
}

/** The cluster's existing context, or a new one. Undefined if the requested name is another cluster's. */
export async function chooseContext(
  caller: Caller,
  { name, clusterId, hostname, host }: ContextRequest,
): Promise<StoredContext | undefined> {
  const own = clusterId ? await contextsOf(caller, clusterId) : [];
  const existing = own.find(({ Name }) => !name || Name === name);
  if (existing) return existing;
  const taken = new Set([DEFAULT_CONTEXT, ...(await listContexts(caller)).map(({ Name }) => Name)]);
  if (name && taken.has(name)) return undefined;
  const base = name ?? /^[a-z\d][\w-]{1,62}/i.exec(hostname)?.[0] ?? 'swarm';
  let free = base;
  for (let suffix = 2; taken.has(free); suffix++) free = `${base}-${suffix}`;
  return newContext(free, host, { Description: 'swarm-ts cluster' });
}

/** Connects as later commands will: as the login user, without sudo. */
export async function verifyContext(
  api: ApiClient,
  name: string,
  clusterId: string,
): Promise<void> {
  try {
    const { info } = await readCluster(api);
    if (info.ID !== clusterId) throw new Error(`${api.host} is in another cluster`);
  } catch (error) {
    throw new CliError(
      `The nodes are ready, but context "${name}" does not work: ${errorMessage(error)}\nIf its host is outdated, run \`swarmctl context rm --force ${name}\`, and this command again.`,
    );
  }
}

/** Undefined if `-H` or a variable names the host. */
export function currentContext(context: Context): StoredContext | undefined {
  return readContext(context.env, selectContext(context.targetFlags ?? {}, context));
}

export function readCurrentCluster({ api }: Context): ReturnType<typeof readCluster> {
  return readCluster(api).catch(async (error: unknown) => {
    const info = await api.get<Info>('/info').catch(() => undefined);
    if (info?.Swarm.LocalNodeState === 'locked') {
      throw new CliError(
        'cannot read the current cluster: its manager is locked\nRun `swarmctl swarm unlock`.',
      );
    }
    throw new CliError(
      `cannot read the current cluster: ${errorMessage(error)}\nChoose one with \`swarmctl context use\`, or create one with \`swarmctl cluster create\`.`,
    );
  });
}
