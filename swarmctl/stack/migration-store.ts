/** Keeps a stack's migration record in the cluster. */

import { randomBytes } from 'node:crypto';
import type { ObjectOwner, OwnerSetRequest } from '../../common/api/access/owners.ts';
import { CLUSTER_LIMITS } from '../../common/limits/cluster.ts';
import type { MigrationRecord } from '../../common/stacks/migration-record.ts';
import {
  decodeMigration,
  encodeMigration,
  type RecordConfig,
} from '../../common/stacks/stored-migration.ts';
import { MIGRATION_LABELS } from '../../common/workloads/labels/table.ts';
import { type ApiClient, filtersQuery, ignoreNotFound } from '../client/client.ts';

interface ConfigObject {
  readonly Version: { readonly Index: number };
  readonly Owner?: ObjectOwner;
  readonly Spec: {
    readonly Name: string;
    readonly Labels: RecordConfig['labels'];
    readonly Data?: string;
  };
}

export async function readMigration(
  api: ApiClient,
  stack: string,
): Promise<MigrationRecord | undefined> {
  return decodeMigration(stack, await configsOf(api, stack));
}

/** Requires an admin. The handover to the stack commits the record, and lets its deployers read it. */
export async function writeMigration(
  api: ApiClient,
  stack: string,
  record: MigrationRecord,
): Promise<void> {
  const older = await configsOf(api, stack);
  const { labels, data } = encodeMigration(stack, record);
  const suffix = `_migration-${randomBytes(4).toString('hex')}`;
  const Name = stack.slice(0, CLUSTER_LIMITS.fileName.max - suffix.length) + suffix;
  await api.post('/configs/create', {
    body: { Name, Labels: labels, Data: data.toString('base64') },
  });
  const body: OwnerSetRequest = { Kind: 'config', Name, Stack: stack };
  await api.post('/owners/set', { body });
  await removeAll(api, older);
}

export async function removeMigration(api: ApiClient, stack: string): Promise<void> {
  // A deployer can neither read nor remove what an interrupted write has left.
  const readable = (await configsOf(api, stack)).filter(({ data }) => data.length > 0);
  await removeAll(api, readable);
}

/** Oldest first, so that an interruption revives no replaced record. */
async function removeAll(api: ApiClient, configs: readonly RecordConfig[]): Promise<void> {
  for (const { name } of configs.toSorted((a, b) => a.index - b.index))
    await api.delete(`/configs/${name}`).catch(ignoreNotFound);
}

async function configsOf(api: ApiClient, stack: string): Promise<RecordConfig[]> {
  const query = filtersQuery([`label=${MIGRATION_LABELS.stack}=${stack}`]);
  const configs = await api.get<ConfigObject[]>('/configs', query).catch(ignoreNotFound);
  return (configs ?? []).map(({ Spec, Owner, Version }) => ({
    name: Spec.Name,
    labels: Spec.Labels,
    owner: Owner?.Stack,
    index: Version.Index,
    data: Buffer.from(Spec.Data ?? '', 'base64'),
  }));
}
