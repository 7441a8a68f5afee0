import type { Command } from 'commander';
import type { StackRemoval } from '../../../common/api/stacks/stack.ts';
import { isNotFound } from '../../client/client.ts';
import { Reconnect } from '../../client/poll.ts';
import { type Context, forEachName, print } from '../../output/context.ts';
import { escapeLine } from '../../output/text-output.ts';
import { untilLoaded } from '../../service/route-wait.ts';
import { findStack, stackPath } from '../../stack/api.ts';

export interface RemoveFlags {
  /** The caller deletes the volumes afterwards. */
  readonly volumes?: boolean;
  readonly detach?: boolean;
}

export function register(stack: Command, context: Context): void {
  stack
    .command('rm')
    .alias('remove')
    .description('Remove stacks, except their volumes, and wait until they are gone')
    .argument('<stack...>')
    .option('-d, --detach', 'return without waiting')
    .action((names: string[], flags: RemoveFlags) =>
      forEachName(context, names, (name) => removeStack(context, name, flags)),
    );
}

export async function removeStack(
  context: Context,
  name: string,
  { detach, volumes }: RemoveFlags,
): Promise<void> {
  // As with Docker, a missing stack is no error, so that cleanup scripts can run twice.
  if (!(await findStack(context, name))) {
    context.err.write(`Nothing found in stack: ${name}\n`);
    return;
  }
  const query = { detach: detach ? 1 : undefined };
  for (const reconnect = new Reconnect(); ; ) {
    try {
      const removal = await context.api.delete<StackRemoval | undefined>(stackPath(name), query);
      for (const text of removal?.Warnings ?? [])
        context.err.write(`WARNING: ${escapeLine(text)}\n`);
      if (!volumes) reportVolumes(context, name, removal?.KeptVolumes ?? []);
      break;
    } catch (error) {
      // The managers finished the removal while this client was disconnected.
      if (isNotFound(error)) break;
      await reconnect.after(error);
    }
  }
  if (!detach) await untilLoaded(context, [`stack=${name}`]);
  print(context, name);
}

/** On stderr, so that stdout has only the names of the stacks. */
function reportVolumes({ err }: Context, stack: string, volumes: readonly string[]): void {
  if (volumes.length === 0) return;
  err.write(
    `These volumes are kept for the next deploy. Delete them with "swarmctl stack down -v -p ${stack}", or one with "swarmctl volume rm":\n`,
  );
  for (const volume of volumes) err.write(`  ${escapeLine(volume)}\n`);
}
