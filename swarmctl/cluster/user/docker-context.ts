import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import type { TlsIdentity } from '../../../common/net/tls-files.ts';
import { CliError } from '../../base/cli-error.ts';
import { packContext } from '../../contexts/archive.ts';
import { MANAGERS_FIELD, type StoredManagers } from '../../contexts/failover/endpoints.ts';
import {
  checkContextName,
  contextHost,
  newContext,
  readContext,
  type StoredContext,
  writeContext,
} from '../../contexts/store.ts';

export interface DockerContext {
  readonly name: string;
  readonly user: string;
  /** The first is the context's own, and the only one that `docker` uses. */
  readonly hosts: readonly string[];
  /** Unknown to releases before 0.4.0. */
  readonly clusterId: string | undefined;
}

/** Throws CliError unless the context is new, or an earlier one for the same user and cluster. */
export function checkContext(env: NodeJS.ProcessEnv, context: DockerContext): void {
  const { name } = context;
  checkContextName(name);
  const old = readContext(env, name);
  const isSameUser = old?.Metadata?.Description === metaOf(context).Metadata?.Description;
  if (!old) return;
  const oldId = (old.Metadata?.[MANAGERS_FIELD] as StoredManagers | undefined)?.ClusterID;
  const isSameCluster =
    contextHost(old) === context.hosts[0] || (oldId && oldId === context.clusterId);
  if (isSameUser && isSameCluster) return;
  throw new CliError(
    `Docker context "${name}" exists for another user or host: use --context NAME, or run "swarmctl context rm ${name}"`,
  );
}

/** Writes the context into the store of the `docker` CLI. */
export async function saveContext(
  env: NodeJS.ProcessEnv,
  context: DockerContext,
  tls: TlsIdentity,
): Promise<void> {
  await writeContext(env, metaOf(context), tls);
}

export function checkExportPath(path: string): void {
  if (existsSync(path)) throw new CliError(`${path} exists: remove it, or choose another --output`);
}

/** Writes the archive that `docker context import` reads. */
export async function exportContext(
  path: string,
  context: DockerContext,
  tls: TlsIdentity,
): Promise<void> {
  await writeFile(path, packContext(metaOf(context), tls), { flag: 'wx', mode: 0o600 });
}

function metaOf({ name, user, hosts, clusterId }: DockerContext): StoredContext {
  const managers = clusterId && { ClusterID: clusterId, Hosts: hosts };
  return newContext(name, hosts[0] ?? '', {
    Description: `swarm user ${user}`,
    ...(managers && { [MANAGERS_FIELD]: managers satisfies StoredManagers }),
  });
}
