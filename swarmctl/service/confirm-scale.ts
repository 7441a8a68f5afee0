import type { ServiceSpec } from '../../common/api/docker/objects.ts';
import type { ServicePlan } from '../../common/api/stacks/stack.ts';
import { declaresManyWriters } from '../../common/data/volume-policy.ts';
import { confirm } from '../options/prompt.ts';
import type { Context } from '../output/context.ts';
import { printWarnings } from './warnings.ts';

/** Whether a person is about to give a second replica to a service that writes to a one-writer volume. */
export function maySplitData({ input }: Context, from: ServiceSpec, to: ServiceSpec): boolean {
  const replicas = ({ Mode }: ServiceSpec) => Mode?.Replicated?.Replicas ?? 0;
  if (!input.isTTY || replicas(from) > 1 || replicas(to) <= 1) return false;
  return (to.TaskTemplate.ContainerSpec?.Mounts ?? []).some(
    ({ Source, ReadOnly, VolumeOptions }) =>
      Source && !ReadOnly && !declaresManyWriters(VolumeOptions?.Labels),
  );
}

/** Asks if the plan has warnings: afterwards, clients would already be writing to separate copies. */
export async function confirmWarnings(context: Context, plan: Promise<ServicePlan>): Promise<void> {
  // An older daemon has no plans, and the update itself reports any other error.
  const planned = await plan.catch(() => undefined);
  if (!planned?.Warnings.length) return;
  printWarnings(context, planned);
  await confirm(context, {}, 'Add the replicas anyway?');
}
