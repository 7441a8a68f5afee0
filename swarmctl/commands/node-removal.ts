import type { RemovalPreview } from '../../common/api/cluster/maintenance.ts';
import { confirm } from '../options/prompt.ts';
import type { Context } from '../output/context.ts';
import { escapeLine } from '../output/text-output.ts';

/** Names the data that the swarm loses with a node. Only a person at a terminal is asked to confirm. */
export async function confirmRemoval(
  context: Context,
  previewPath: string,
  { force = false }: { readonly force?: boolean },
): Promise<void> {
  // An older daemon lacks the route. The removal itself reports any other cause.
  const preview = await context.api.get<RemovalPreview>(previewPath).catch(() => undefined);
  if (!preview?.Warnings.length) return;
  for (const warning of preview.Warnings) context.err.write(`WARNING: ${escapeLine(warning)}\n`);
  context.err.write(
    'The files stay on that machine, and the swarm can use them again if it joins again.\n',
  );
  await confirm(context, { yes: force || !context.input.isTTY || !context.isTerminal });
}
