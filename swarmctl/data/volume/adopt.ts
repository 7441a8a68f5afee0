import type { Command } from 'commander';
import type { AdoptedVolume } from '../../../common/api/data/cluster-volumes.ts';
import { type Context, forEachName, print } from '../../output/context.ts';
import { slotsText } from './status.ts';

export function register(volume: Command, context: Context): void {
  volume
    .command('adopt')
    .description('Make one copy of a volume the current one, and run its pinned tasks there')
    .argument('<copy...>', 'NODE/NAME, or NODE//PATH for a bind source')
    .action((names: string[]) => forEachName(context, names, (name) => adopt(context, name)));
}

async function adopt(context: Context, name: string): Promise<void> {
  const { Volume, Owners, Superseded } = await context.api.post<AdoptedVolume>(
    '/volume-claims/adopt',
    { body: { Volume: name } },
  );
  print(context, Volume);
  if (Owners.length > 0) context.err.write(`This copy is now the data of ${slotsText(Owners)}.\n`);
  else
    context.err.write(
      'Tasks without a copy will use this one. No service has left its own: check the constraints of any that should.\n',
    );
  if (Superseded.length > 0) {
    context.err.write(`Now stale: ${Superseded.join(', ')}. No files were removed or merged.\n`);
  }
}
