/** What a deploy asks the cluster for the sake of a migrated stack. */

import type { ServiceSpec } from '../../../common/api/docker/service-spec.ts';
import type {
  StackDeployRequest,
  StackPlan,
  StackService,
} from '../../../common/api/stacks/stack.ts';
import { impliedRecord } from '../../../common/stacks/migrated-mounts.ts';
import { type MigrationRecord, ORIGIN_LABEL } from '../../../common/stacks/migration-record.ts';
import { pendingRefusal } from '../../../common/stacks/stored-migration.ts';
import { CliError } from '../../base/cli-error.ts';
import { type ApiClient, filtersQuery } from '../../client/client.ts';
import { stackFilter } from '../api.ts';
import { readMigration } from '../migration-store.ts';

type Draft = Pick<StackDeployRequest, 'Spec' | 'Only'>;

interface Deploy<T> {
  readonly migration: MigrationRecord | undefined;
  readonly deployed: ReadonlyMap<string, ServiceSpec>;
  /** The keys that `--service` names. */
  readonly named: readonly string[];
  readonly dryRun: (draft: T) => Promise<Pick<StackPlan, 'Changes'>>;
  readonly warn: (text: string) => void;
}

/** Throws while a cutover is pending. */
export async function migrationToApply(
  api: ApiClient,
  stack: string,
  deployed: ReadonlyMap<string, ServiceSpec>,
): Promise<MigrationRecord | undefined> {
  const record = await readMigration(api, stack);
  if (record?.pending) throw new CliError(pendingRefusal(stack, record.pending));
  if (record) return record;
  const implied = impliedRecord([...deployed.values()]);
  if (!implied) return undefined;
  const markers = await api.get<unknown[]>(
    '/configs',
    filtersQuery([stackFilter(stack), `label=${ORIGIN_LABEL}`]),
  );
  return markers.length > 0 ? implied : undefined;
}

/**
 * Holds back the services that ran to completion at the source, until they change or are named. One that
 * the migration left out has no spec to compare with, so any change of the stack runs it.
 */
export async function withoutReruns<T extends Draft>(
  draft: T,
  { migration, deployed, named, dryRun, warn }: Deploy<T>,
): Promise<T> {
  const currentOf = ({ Spec }: StackService) => deployed.get(Spec.Name ?? '');
  const finished = draft.Spec.Services.filter((service) => {
    const current = currentOf(service);
    return (
      migration?.services.some(
        ({ name, isFinished }) => isFinished && name === service.Spec.Name,
      ) &&
      (!current || current.Mode?.Replicated?.Replicas === 0) &&
      service.Spec.Mode?.Replicated?.Replicas !== 0
    );
  });
  if (finished.length === 0 || deployed.size === 0) return draft;
  const holding = (held: readonly StackService[]): T => {
    const isPresent = ({ Key }: { readonly Key: string }) =>
      !held.some((one) => one.Key === Key && !currentOf(one));
    const Services = draft.Spec.Services.filter(isPresent).map((service) => ({
      ...service,
      ...(finished.includes(service) && { Spec: scaled(service.Spec, held.includes(service)) }),
      ...(service.DependsOn && { DependsOn: service.DependsOn.filter(isPresent) }),
    }));
    const Only = draft.Only?.filter((Key) => isPresent({ Key }));
    return { ...draft, Spec: { ...draft.Spec, Services }, ...(Only && { Only }) };
  };
  const unnamed = finished.filter(({ Key }) => !named.includes(Key));
  const { Changes } = await dryRun(holding(unnamed));
  const held = unnamed.filter((service) =>
    currentOf(service)
      ? !Changes.some(({ Kind, Name }) => Kind === 'service' && Name === service.Spec.Name)
      : Changes.length === 0,
  );
  for (const { Key } of held.filter((service) => !currentOf(service)))
    warn(
      `${Key} completed before the migration, so it is deployed only with another change, or with --service ${Key}`,
    );
  return holding(held);
}

/** Without a count, a deploy would keep the 0 replicas of the migration. */
function scaled(spec: ServiceSpec, isHeld: boolean): ServiceSpec {
  const { Replicated } = spec.Mode ?? {};
  return Replicated
    ? { ...spec, Mode: { Replicated: { Replicas: isHeld ? 0 : (Replicated.Replicas ?? 1) } } }
    : spec;
}
