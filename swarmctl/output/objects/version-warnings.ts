import type { Info } from '../../../common/api/docker/objects.ts';
import type { Context } from '../context.ts';

/** Names, on standard error, the nodes whose releases do not go together. */
export function printVersionWarnings(context: Context, { Swarm }: Info): void {
  for (const warning of Swarm.VersionWarnings ?? []) context.err.write(`WARNING: ${warning}\n`);
}
