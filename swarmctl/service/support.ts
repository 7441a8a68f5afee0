import type { Info } from '../../common/docker/api-types.ts';
import { CliError } from '../cli-error.ts';
import type { Context } from '../context.ts';

/** For a feature that a label carries: an older daemon would store the label and ignore it. */
export async function requireSupport(
  { api }: Context,
  level: number,
  feature: string,
): Promise<void> {
  const { Swarm } = await api.get<Info>('/info');
  if ((Swarm?.NodeFeatureLevel ?? 0) >= level) return;
  throw new CliError(
    `the daemon at ${api.host} does not support ${feature}: upgrade the swarm to swarm-ts 0.3.0 or later`,
  );
}
