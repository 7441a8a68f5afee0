// Keeps `docker stack deploy` from undoing what `cluster migrate` adapted. The policy judges the result.

import { isDeepStrictEqual } from 'node:util';
import { failedPrecondition } from '../../../../common/base/errors.ts';
import { JsonReader } from '../../../../common/formats/json/reader.ts';
import { impliedRecord } from '../../../../common/stacks/migrated-mounts.ts';
import { adaptRedeploy } from '../../../../common/stacks/migrated-redeploy.ts';
import { type MigrationRecord, ORIGIN_LABEL } from '../../../../common/stacks/migration-record.ts';
import { decodeMigration, pendingRefusal } from '../../../../common/stacks/stored-migration.ts';
import { MIGRATION_LABELS } from '../../../../common/workloads/labels/table.ts';
import type { ReadTx } from '../../../../manager/index.ts';
import { containerOf, owningStack, withContainer } from '../../../../manager/index.ts';
import type { ServiceSpec } from '../../../../proto/gen/swarm/specs.ts';
import { serviceSpecFromApi, serviceSpecToApi } from '../../convert/services/service-spec.ts';

export interface Adapted {
  readonly spec: ServiceSpec;
  readonly warnings: readonly string[];
}

const WARNING =
  'kept the mounts, placement and replicas that "swarmctl cluster migrate" set. To change those, use "swarmctl stack deploy".';

/** Throws SWM_FAILED_PRECONDITION while a cutover is pending. */
export function adaptToMigration(
  tx: ReadTx,
  stack: string,
  sent: ServiceSpec,
  stored: ServiceSpec | undefined,
): Adapted {
  const record = recordOf(tx, stack, stored);
  if (!record || !sent.task) return { spec: sent, warnings: [] };
  if (record.pending) throw failedPrecondition(pendingRefusal(stack, record.pending));
  const json = adaptRedeploy(record, serviceSpecToApi(sent), stored && serviceSpecToApi(stored));
  const adapted = serviceSpecFromApi(new JsonReader({ ...json }));
  const { mounts = [], hostname = '', env = [], labels = {} } = containerOf(adapted) ?? {};
  const spec = withContainer(
    { ...sent, mode: adapted.mode, task: { ...sent.task, placement: adapted.task?.placement } },
    { mounts, hostname, env, labels },
  );
  return { spec, warnings: isDeepStrictEqual(spec, sent) ? [] : [WARNING] };
}

function recordOf(
  tx: ReadTx,
  stack: string,
  stored: ServiceSpec | undefined,
): MigrationRecord | undefined {
  const configs = [...tx.all('config')].flatMap((config) => {
    const { annotations, data } = config.spec ?? {};
    if (!data || annotations?.labels[MIGRATION_LABELS.stack] !== stack) return [];
    return {
      ...annotations,
      data,
      owner: owningStack('config', config),
      index: config.meta?.version?.index ?? 0,
    };
  });
  const isMarked = tx
    .find('config', { stack })
    .some(({ spec }) => spec?.annotations?.labels[ORIGIN_LABEL]);
  return (
    decodeMigration(stack, configs) ??
    (isMarked && stored ? impliedRecord([serviceSpecToApi(stored)]) : undefined)
  );
}
