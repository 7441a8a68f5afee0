import type { Info } from '../../../common/api/docker/objects.ts';
import type { StackSpec } from '../../../common/api/stacks/stack.ts';
import { isHookLabel } from '../../../common/workloads/options/hooks.ts';
import { SIDECARS_FEATURE_LEVEL } from '../../../common/workloads/options/sidecars.ts';
import { CliError } from '../../base/cli-error.ts';
import type { Context } from '../../output/context.ts';

/** An older daemon would drop sidecars without notice. */
export async function requireSidecarSupport(
  { api }: Context,
  { Services }: StackSpec,
): Promise<void> {
  const isNeeded = Services.some(
    ({ Spec: { TaskTemplate: task } }) =>
      task.Sidecars || Object.keys(task.ContainerSpec?.Labels ?? {}).some(isHookLabel),
  );
  if (!isNeeded) return;
  const { Swarm } = await api.get<Info>('/info');
  if ((Swarm?.NodeFeatureLevel ?? 0) >= SIDECARS_FEATURE_LEVEL) return;
  throw new CliError(
    `the daemon at ${api.host} does not support sidecars, post_start or pre_stop: upgrade the swarm to swarm-ts 0.3.0 or later`,
  );
}
