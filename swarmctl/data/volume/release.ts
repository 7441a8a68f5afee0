import type { Command } from 'commander';
import { type Context, forEachName, print } from '../../output/context.ts';
import { slotsText } from './status.ts';

interface Released {
  readonly Volume: string;
  readonly FormerOwners: readonly string[];
}

export function register(volume: Command, context: Context): void {
  volume
    .command('release')
    .description(
      "Give up a volume's data, so that its tasks can start elsewhere with an empty volume",
    )
    .argument('<volume...>', 'NAME, NODE/NAME, or NODE//PATH for a bind source')
    .action((names: string[]) => forEachName(context, names, (name) => release(context, name)));
}

async function release(context: Context, name: string): Promise<void> {
  const { Volume, FormerOwners } = await context.api.post<Released>('/volume-claims/release', {
    body: { Volume: name },
  });
  print(context, Volume);
  context.err.write(
    FormerOwners.length > 0
      ? `${slotsText(FormerOwners)} can now start without this copy: on another one, or with an empty volume on a node that has no stale copy. No files were removed.\n`
      : 'The copy had no owner, and no task will wait for it. No files were removed.\n',
  );
}
