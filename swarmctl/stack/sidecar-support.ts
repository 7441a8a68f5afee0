import type { StackSpec } from '../../common/docker/api-stack.ts';
import type { Info } from '../../common/docker/api-types.ts';
import { isHookLabel } from '../../common/docker/hooks.ts';
import { SIDECARS_FEATURE_LEVEL } from '../../common/docker/sidecars.ts';
import { CliError } from '../cli-error.ts';
import type { Context } from '../context.ts';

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
