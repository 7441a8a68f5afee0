import type { Command } from 'commander';
import { humanSize } from '../../../common/formats/units.ts';
import { filtersQuery } from '../../client/client.ts';
import { filterOption, parseInteger } from '../../options/parse.ts';
import type { Context } from '../../output/context.ts';
import { ago, ellipsis, labelsText, plainTime, shortId } from '../../output/human.ts';
import { type Column, LIST_FORMAT, type ListOptions, printList } from '../../output/list.ts';
import { type ContainerPort, displayPorts } from '../../output/objects/ports.ts';

const COMMAND_LENGTH = 20;
const MOUNT_LENGTH = 15;

interface ContainerSummary {
  readonly Id: string;
  readonly Names: readonly string[];
  readonly Image: string;
  readonly ImageID: string;
  readonly Command: string;
  readonly Created: number;
  readonly Ports: readonly ContainerPort[];
  readonly Labels: Readonly<Record<string, string>> | null;
  readonly State: string;
  readonly Status: string;
  readonly SizeRw?: number;
  readonly SizeRootFs?: number;
  readonly NetworkSettings?: { readonly Networks?: Readonly<Record<string, unknown>> };
  readonly Mounts?: readonly { readonly Name?: string; readonly Source: string }[];
}

interface ListFlags extends ListOptions {
  all?: boolean;
  filter: string[];
  last: number;
  latest?: boolean;
  size?: boolean;
  trunc: boolean;
}

/** Registered as `ps` at the top level and as `ls` under `container`. */
export function register(parent: Command, context: Context): void {
  const below = parent.name() === 'container';
  parent
    .command(below ? 'ls' : 'ps')
    .aliases(below ? ['list', 'ps'] : [])
    .description('List containers')
    .option('-a, --all', 'include stopped containers')
    .option(...filterOption('name, status, label, ancestor, network, …'))
    .option(...LIST_FORMAT)
    .option(
      '-n, --last <n>',
      'list the n newest containers in any state; -1 for no limit',
      parseInteger,
      -1,
    )
    .option('-l, --latest', 'list only the newest container, in any state')
    .option('--no-trunc', 'do not truncate IDs and commands')
    .option('-q, --quiet', 'print IDs only')
    .option('-s, --size', 'include disk usage')
    .action((flags: ListFlags) => list(context, flags));
}

async function list(context: Context, flags: ListFlags): Promise<void> {
  const limit = flags.latest ? 1 : flags.last;
  const sized = flags.size || /\.Size\b/.test(flags.format ?? '');
  const containers = await context.api.get<ContainerSummary[]>('/containers/json', {
    all: flags.all ? 1 : undefined,
    limit: limit > 0 ? limit : undefined,
    size: sized ? 1 : undefined,
    ...filtersQuery(flags.filter),
  });
  const id = ({ Id }: ContainerSummary) => (flags.trunc ? shortId(Id) : Id);
  printList(context, containers, columns(flags, id), flags, id);
}

function columns(
  flags: ListFlags,
  id: (row: ContainerSummary) => string,
): Column<ContainerSummary>[] {
  const now = Date.now();
  const cut = (text: string, length: number) => (flags.trunc ? ellipsis(text, length) : text);
  return [
    { key: 'ID', header: 'CONTAINER ID', value: id },
    { key: 'Image', header: 'IMAGE', value: (row) => imageOf(row, flags.trunc) },
    {
      key: 'Command',
      header: 'COMMAND',
      value: ({ Command }) => JSON.stringify(cut(Command, COMMAND_LENGTH)),
    },
    { key: 'RunningFor', header: 'CREATED', value: ({ Created }) => ago(Created * 1_000, now) },
    { key: 'Status', header: 'STATUS', value: ({ Status }) => Status },
    { key: 'Ports', header: 'PORTS', value: ({ Ports }) => displayPorts(Ports) },
    { key: 'Names', header: 'NAMES', value: (row) => namesOf(row, flags.trunc) },
    { key: 'Size', header: 'SIZE', value: sizeOf, hidden: !flags.size },
    {
      key: 'CreatedAt',
      header: 'CREATED AT',
      value: ({ Created }) => plainTime(Created),
      hidden: true,
    },
    { key: 'State', header: 'STATE', value: ({ State }) => State, hidden: true },
    { key: 'Labels', header: 'LABELS', value: ({ Labels }) => labelsText(Labels), hidden: true },
    {
      key: 'Networks',
      header: 'NETWORKS',
      value: ({ NetworkSettings }) => Object.keys(NetworkSettings?.Networks ?? {}).join(','),
      hidden: true,
    },
    {
      key: 'Mounts',
      header: 'MOUNTS',
      value: ({ Mounts = [] }) =>
        Mounts.map((mount) => cut(mount.Name || mount.Source, MOUNT_LENGTH)).join(','),
      hidden: true,
    },
    {
      key: 'LocalVolumes',
      header: 'LOCAL VOLUMES',
      value: ({ Mounts = [] }) => String(Mounts.filter(({ Name }) => Name).length),
      hidden: true,
    },
  ];
}

function imageOf({ Image, ImageID }: ContainerSummary, trunc: boolean): string {
  if (!trunc) return Image;
  if (Image === ImageID) return shortId(Image);
  return Image.replace(/@sha256:[0-9a-f]{64}$/, '');
}

/** A name with an inner slash is a link alias or, if it is the only name, has a node prefix. */
function namesOf({ Names }: ContainerSummary, trunc: boolean): string {
  const plain = Names.map((name) => name.replace(/^\//, ''));
  const own = plain.filter((name) => !name.includes('/'));
  return (trunc && own.length > 0 ? own : plain).join(',');
}

function sizeOf({ SizeRw = 0, SizeRootFs = 0 }: ContainerSummary): string {
  const own = humanSize(SizeRw);
  return SizeRootFs > 0 ? `${own} (virtual ${humanSize(SizeRootFs)})` : own;
}
