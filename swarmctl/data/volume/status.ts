// The parts that the volume lists of one node and of the cluster share.
import type { VolumeStatus } from '../../../common/api/data/cluster-volumes.ts';
import { truncatedList } from '../../../common/base/text.ts';
import { naturalCompare } from '../../output/human.ts';
import type { Column } from '../../output/list.ts';

const SLOTS_SHOWN = 3;

type ShownStatus = Partial<Omit<VolumeStatus, 'State'>>;

export function statusColumns<T>(statusOf: (row: T) => ShownStatus): Column<T>[] {
  const users = (row: T) => statusOf(row).Users ?? [];
  return [
    { key: 'Home', header: 'HOME', value: (row) => statusOf(row).Home ?? '' },
    {
      key: 'Generation',
      header: 'GENERATION',
      value: (row) => `${statusOf(row).Generation ?? ''}`,
    },
    {
      key: 'Users',
      header: 'USERS',
      value: (row) => users(row).join(','),
      cell: (row) => `${slotsText(users(row))}${statusOf(row).Writers ? ' (many writers)' : ''}`,
    },
  ];
}

export function stateText(state: string, status: ShownStatus): string {
  if (status.KeptCopyOf && ['current', 'unclaimed'].includes(state)) return 'replaced';
  return status.MayHaveUniqueWrites ? `${state} (may have unique writes)` : state;
}

export function slotsText(slots: readonly string[]): string {
  return truncatedList(slots.toSorted(naturalCompare), SLOTS_SHOWN);
}
