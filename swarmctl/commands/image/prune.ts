import type { Command } from 'commander';
import type { NodePruned } from '../../../common/api/data/storage.ts';
import { humanSize } from '../../../common/formats/units.ts';
import { addPrune, reclaimed, titled } from '../../options/prune.ts';
import type { Context } from '../../output/context.ts';
import { describeRemoved, type Removed } from './image.ts';

interface Answer {
  readonly ImagesDeleted: readonly Removed[] | null;
  readonly SpaceReclaimed: number;
  readonly Nodes?: readonly NodePruned[];
}

export function register(image: Command, context: Context): void {
  addPrune(image, context, {
    path: '/images/prune',
    description: 'Remove unused images',
    all: 'remove all unused images, not only dangling ones',
    warning: ({ all }) =>
      all
        ? 'This will remove all images without at least one container associated to them.'
        : 'This will remove all dangling images.',
    filters: ({ all }) => (all ? ['dangling=false'] : []),
    report: ({ ImagesDeleted, Nodes = [], SpaceReclaimed }: Answer) => [
      ...titled('Deleted Images:', (ImagesDeleted ?? []).map(describeRemoved)),
      ...titled('Nodes:', Nodes.map(describeNode)),
      reclaimed(SpaceReclaimed),
    ],
  });
}

function describeNode({ Error: reason, Name, SpaceReclaimed = 0 }: NodePruned): string {
  return `${Name}: ${reason ? `nothing removed: ${reason}` : humanSize(SpaceReclaimed)}`;
}
