import type { Info, ServiceSpec } from '../../common/api/docker/objects.ts';
import { declaresManyWriters, WRITERS_FEATURE_LEVEL } from '../../common/data/volume-policy.ts';
import { ALLOW_LISTS_FEATURE_LEVEL } from '../../common/edge/allow-lists.ts';
import { ALLOW_LABEL } from '../../common/workloads/labels/allow-label.ts';
import { CliError } from '../base/cli-error.ts';
import type { Context } from '../output/context.ts';

/** For a feature that a label carries: an older daemon would store the label and ignore it. */
export async function requireSupport(
  { api }: Context,
  level: number,
  feature: string,
): Promise<void> {
  const { Swarm } = await api.get<Info>('/info');
  if ((Swarm?.NodeFeatureLevel ?? 0) >= level) return;
  throw new CliError(
    `the daemon at ${api.host} does not support ${feature}: upgrade the swarm to swarm-ts 0.${Math.max(level, 3)}.0 or later`,
  );
}

export async function requireSpecSupport(
  context: Context,
  specs: readonly ServiceSpec[],
): Promise<void> {
  await requireAllowListSupport(context, specs);
  await requireWritersSupport(context, specs);
}

export function hasManyWriters({ TaskTemplate }: ServiceSpec): boolean {
  return [TaskTemplate, ...(TaskTemplate?.Sidecars ?? [])]
    .flatMap((task) => task?.ContainerSpec?.Mounts ?? [])
    .some(({ VolumeOptions }) => declaresManyWriters(VolumeOptions?.Labels));
}

/** An older leader would ignore the label, and give the replicas separate copies. */
async function requireWritersSupport(
  { api }: Context,
  specs: readonly ServiceSpec[],
): Promise<void> {
  if (!specs.some(hasManyWriters)) return;
  const { Swarm } = await api.get<Info>('/info');
  if ((Swarm?.FeatureLevel ?? Swarm?.NodeFeatureLevel ?? 0) >= WRITERS_FEATURE_LEVEL) return;
  throw new CliError(
    `a volume with many writers requires feature level ${WRITERS_FEATURE_LEVEL} on all nodes: upgrade the swarm to swarm-ts 0.4.0 or later`,
  );
}

/** An older daemon would drop the lists, and publish the ports to everyone. */
async function requireAllowListSupport(
  context: Context,
  specs: readonly ServiceSpec[],
): Promise<void> {
  const isNeeded = specs.some(
    ({ Labels, EndpointSpec }) =>
      Labels?.[ALLOW_LABEL] || EndpointSpec?.Ports?.some(({ Allow }) => Allow?.length),
  );
  if (isNeeded) await requireSupport(context, ALLOW_LISTS_FEATURE_LEVEL, 'ports with allow=');
}
