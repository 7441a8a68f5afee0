// Keeps the records of a batch's stacks in step with its cutover.

import { stackServices } from '../../../stack/api.ts';
import { removeMigration, writeMigration } from '../../../stack/migration-store.ts';
import { LABELS, type Volume } from '../model.ts';
import type { Batch } from '../plan/batch.ts';
import { releaseDigest } from '../plan/releases.ts';
import type { Session } from '../session.ts';
import { volumeAt } from './volumes.ts';

/** Keeps deploys away until `pending`, the command that completes the data, has run. */
export async function markPending(
  { context }: Session,
  records: Batch['records'],
  pending: string,
): Promise<void> {
  for (const [stack, record] of records)
    await writeMigration(context.api, stack, { ...record, pending });
}

/** Restores the records that this run found. */
export async function restoreRecords(
  { context, target }: Session,
  records: Batch['records'],
): Promise<void> {
  for (const stack of records.keys()) {
    const earlier = target.records.get(stack);
    await (earlier
      ? writeMigration(context.api, stack, earlier)
      : removeMigration(context.api, stack));
  }
}

/** Adds the digests of the final copies; with `hasStarted`, also those of the new services. */
export async function storeRecords(
  { context, cluster }: Session,
  batch: Batch,
  hasStarted: boolean,
): Promise<void> {
  const digests = new Map<string, string | undefined>();
  for (const { to } of batch.copies.filter(({ bind }) => bind))
    digests.set(to.name, (await cluster.get<Volume>(volumeAt(to))).Labels?.[LABELS.files]);
  const started = hasStarted ? batch.services.map(({ workload }) => workload.name) : [];
  for (const [stack, record] of batch.records) {
    const deployed = await stackServices(context, stack);
    const binds = record.binds.map(({ to, ...bind }) => ({
      ...bind,
      to: 'volume' in to && digests.has(to.volume) ? { ...to, digest: digests.get(to.volume) } : to,
    }));
    const services = record.services.map((service) => {
      const { name, release } = service;
      const spec = started.includes(name) && deployed.find(({ Spec }) => Spec.Name === name)?.Spec;
      return spec && release
        ? { ...service, release: { ...release, target: releaseDigest(spec) } }
        : service;
    });
    await writeMigration(context.api, stack, { ...record, binds, services });
  }
}
