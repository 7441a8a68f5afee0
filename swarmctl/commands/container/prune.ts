import type { Command } from 'commander';
import { addPrune, reclaimed, titled } from '../../options/prune.ts';
import type { Context } from '../../output/context.ts';

export function register(container: Command, context: Context): void {
  addPrune(container, context, {
    path: '/containers/prune',
    description: 'Remove all stopped containers',
    warning: () => 'This will remove all stopped containers.',
    report: (answer: { ContainersDeleted: readonly string[] | null; SpaceReclaimed: number }) => [
      ...titled('Deleted Containers:', answer.ContainersDeleted ?? []),
      reclaimed(answer.SpaceReclaimed),
    ],
  });
}
