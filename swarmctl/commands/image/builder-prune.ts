import type { Command } from 'commander';
import { refuseFlag } from '../../options/docker-flags.ts';
import { addPrune, reclaimed } from '../../options/prune.ts';
import type { Context } from '../../output/context.ts';

export function register(builder: Command, context: Context): void {
  const command = addPrune(builder, context, {
    path: '/build/prune',
    description: 'Remove the build cache, with the cached build contexts',
    all: 'the default: the cache is removed as a whole',
    warning: () => 'This will remove all build cache.',
    report: ({ SpaceReclaimed }: { SpaceReclaimed: number }) => [reclaimed(SpaceReclaimed)],
  });
  refuseFlag(command, '--keep-storage <bytes>', 'the cache is removed as a whole', ['0']);
}
