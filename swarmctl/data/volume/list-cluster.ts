import {
  CLUSTER_VOLUMES_PATH,
  type ClusterVolumes,
  type VolumeCopyObject,
} from '../../../common/api/data/cluster-volumes.ts';
import { humanSize } from '../../../common/formats/units.ts';
import { CliError } from '../../base/cli-error.ts';
import { filtersQuery } from '../../client/client.ts';
import { queryEveryNode } from '../../client/every-node.ts';
import type { Context } from '../../output/context.ts';
import { naturalCompare } from '../../output/human.ts';
import { type Column, type ListOptions, printList } from '../../output/list.ts';
import { protectionColumns } from './protection-columns.ts';
import { slotsText, stateText, statusColumns } from './status.ts';

const COLUMNS: readonly Column<VolumeCopyObject>[] = [
  { key: 'Name', header: 'VOLUME NAME', value: ({ Name }) => Name },
  { key: 'Node', header: 'NODE', value: ({ Node }) => Node.Name },
  {
    key: 'Owner',
    header: 'OWNER',
    value: ({ Owners }) => Owners.join(','),
    cell: ({ Owners }) => slotsText(Owners),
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
    cell: stateCell,
  },
  ...statusColumns((copy: VolumeCopyObject) => copy),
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
  const columns = [...COLUMNS, ...protectionColumns(copies, (copy) => copy.Protection)];
  printList(context, copies, columns, flags, ({ Name, Node }) => `${Node.Name}/${Name}`);
  for (const warning of answer.Warnings) context.err.write(`WARNING: ${warning}\n`);
}

/** `volume inspect --cluster`: it also finds bind sources, and copies on nodes that are down. */
export async function inspectCopies(context: Context, reference: string) {
  const { answer } = await queryEveryNode(context.api, (api) =>
    api.get<ClusterVolumes>(CLUSTER_VOLUMES_PATH),
  );
  const Copies = answer.Volumes.filter(({ Name, Node }) =>
    [Name, `${Node.Name}/${Name}`, `${Node.ID}/${Name}`].includes(reference),
  ).sort((a, b) => naturalCompare(a.Node.Name, b.Node.Name));
  for (const warning of answer.Warnings) context.err.write(`WARNING: ${warning}\n`);
  if (!Copies[0])
    throw new CliError(`no node has volume ${reference}: see "swarmctl volume ls --cluster"`);
  return { Name: Copies[0].Name, Copies };
}

function stateCell(copy: VolumeCopyObject): string {
  const { State, Current, MayHaveUniqueWrites } = copy;
  if (!Current || MayHaveUniqueWrites) return stateText(State, copy);
  return `${State} (${Current.Owner} uses the copy on ${Current.Node})`;
}
