import {
  CLUSTER_VOLUMES_PATH,
  type ClusterVolumes,
  type VolumeCopyObject,
} from '../../../common/docker/api-cluster-volumes.ts';
import { humanSize } from '../../../common/docker/units.ts';
import { filtersQuery } from '../../client.ts';
import type { Context } from '../../context.ts';
import { queryEveryNode } from '../../every-node.ts';
import { naturalCompare } from '../../output/human.ts';
import { type Column, type ListOptions, printList } from '../../output/list.ts';

const OWNERS_SHOWN = 3;

const COLUMNS: readonly Column<VolumeCopyObject>[] = [
  { key: 'Name', header: 'VOLUME NAME', value: ({ Name }) => Name },
  { key: 'Node', header: 'NODE', value: ({ Node }) => Node.Name },
  {
    key: 'Owner',
    header: 'OWNER',
    value: ({ Owners }) => Owners.join(','),
    cell: ({ Owners }) => ownersText(Owners),
  },
  {
    key: 'Size',
    header: 'SIZE',
    value: ({ Size }) => (Size === undefined ? 'N/A' : humanSize(Size)),
  },
  {
    key: 'State',
    header: 'STATE',
    value: ({ State }) => State,
    cell: ({ State, Current }) =>
      Current ? `${State} (${Current.Owner} uses the copy on ${Current.Node})` : State,
  },
];

/** `volume ls --cluster`. */
export async function listClusterVolumes(
  context: Context,
  flags: ListOptions & { readonly filter: readonly string[] },
): Promise<void> {
  const query = { ...filtersQuery(flags.filter), size: flags.quiet ? undefined : 1 };
  const { answer } = await queryEveryNode(context.api, (api) =>
    api.get<ClusterVolumes>(CLUSTER_VOLUMES_PATH, query),
  );
  const copies = answer.Volumes.toSorted(
    (a, b) => naturalCompare(a.Name, b.Name) || naturalCompare(a.Node.Name, b.Node.Name),
  );
  printList(context, copies, COLUMNS, flags, ({ Name, Node }) => `${Node.Name}/${Name}`);
  for (const warning of answer.Warnings) context.err.write(`WARNING: ${warning}\n`);
}

export function ownersText(owners: readonly string[]): string {
  const shown = owners.toSorted(naturalCompare).slice(0, OWNERS_SHOWN).join(', ');
  return owners.length > OWNERS_SHOWN ? `${shown} and ${owners.length - OWNERS_SHOWN} more` : shown;
}
