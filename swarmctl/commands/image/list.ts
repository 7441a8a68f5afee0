import { type Command, Option } from 'commander';
import { truncatedList } from '../../../common/base/text.ts';
import { humanSize } from '../../../common/formats/units.ts';
import { filtersQuery } from '../../client/client.ts';
import { filterOption } from '../../options/parse.ts';
import { type Context, print } from '../../output/context.ts';
import { ago, plainTime, shortId } from '../../output/human.ts';
import { type Column, LIST_FORMAT, type ListOptions, printList } from '../../output/list.ts';
import { imageTree, type TreeImage } from './tree.ts';

const NONE = '<none>';
/** Maximum number of names in a table cell. */
const SHOWN_MAX = 3;

interface ImageSummary extends TreeImage {
  readonly RepoDigests: readonly string[] | null;
  readonly Created: number;
  readonly Containers: number;
  /** With --cluster: the nodes that store the image and the services that use it. */
  readonly Nodes?: readonly string[];
  readonly Services?: readonly string[];
}

interface ImageRow {
  readonly image: ImageSummary;
  readonly repository: string;
  readonly tag: string;
  readonly digest: string;
}

interface ListFlags extends ListOptions {
  all?: boolean;
  cluster?: boolean;
  digests?: boolean;
  filter: string[];

  tree?: boolean;
  trunc: boolean;
}

/** Registered as `images` at the top level and as `ls` under `image`. */
export function register(parent: Command, context: Context): void {
  const below = parent.name() === 'image';
  parent
    .command(below ? 'ls' : 'images')
    .aliases(below ? ['list'] : [])
    .description('List images')
    .argument('[repository[:tag]]', 'list only images that match this reference')
    .option('-a, --all', 'include intermediate images')
    .option(
      '--cluster',
      'list the images of all nodes, with the nodes that store them and the services that use them',
    )
    .option('--digests', 'include digests')
    .option(...filterOption('reference, label, dangling, before or since'))
    .option(...LIST_FORMAT)
    .option('--no-trunc', 'do not truncate IDs')
    .option('-q, --quiet', 'print IDs only')
    .addOption(
      new Option('--tree', 'list the stored platforms of each image').conflicts([
        'digests',
        'format',
        'quiet',
        'trunc',
      ]),
    )
    .action((reference: string | undefined, flags: ListFlags) => list(context, reference, flags));
}

async function list(
  context: Context,
  reference: string | undefined,
  flags: ListFlags,
): Promise<void> {
  const filters = [...flags.filter, ...(reference ? [`reference=${reference}`] : [])];
  const api = flags.cluster ? await context.api.ofCluster() : context.api;
  const images = await api.get<ImageSummary[]>('/images/json', {
    all: flags.all ? 1 : undefined,
    manifests: flags.tree ? 1 : undefined,
    ...filtersQuery(filters),
  });
  if (flags.tree) return print(context, imageTree(images));
  const id = ({ image }: ImageRow) => (flags.trunc ? shortId(image.Id) : image.Id);
  const rows = images.flatMap((image) => rowsOf(image, flags.digests ?? false));
  const inCluster = images.some(({ Nodes }) => Nodes);
  const nodes = inCluster ? await api.get<unknown[]>('/nodes') : [];
  const where = inCluster ? clusterColumns(nodes.length) : [];
  printList(context, rows, [...columns(flags, id), ...where], flags, id);
}

/** One row per name; with --digests, one per digest of each name. */
function rowsOf(image: ImageSummary, digests: boolean): ImageRow[] {
  const tags = image.RepoTags ?? [];
  const byRepository = new Map((image.RepoDigests ?? []).map((text) => cut(text, '@')));
  if (tags.length === 0) {
    const [first = [NONE, NONE] as const] = [...byRepository];
    return [{ image, repository: first[0], tag: NONE, digest: digests ? first[1] : NONE }];
  }
  return tags.map((name) => {
    const [repository, tag] = cut(name, ':');
    return { image, repository, tag, digest: byRepository.get(repository) ?? NONE };
  });
}

function cut(text: string, separator: string): readonly [string, string] {
  const at = text.lastIndexOf(separator);
  return [text.slice(0, at), text.slice(at + 1)];
}

function columns(flags: ListFlags, id: (row: ImageRow) => string): Column<ImageRow>[] {
  const now = Date.now();
  const hidden = true;
  return [
    { key: 'Repository', header: 'REPOSITORY', value: ({ repository }) => repository },
    { key: 'Tag', header: 'TAG', value: ({ tag }) => tag },
    { key: 'Digest', header: 'DIGEST', value: ({ digest }) => digest, hidden: !flags.digests },
    { key: 'ID', header: 'IMAGE ID', value: id },
    {
      key: 'CreatedSince',
      header: 'CREATED',
      value: ({ image }) => ago(image.Created * 1_000, now),
    },
    { key: 'Size', header: 'SIZE', value: ({ image }) => humanSize(image.Size) },
    {
      key: 'CreatedAt',
      header: 'CREATED AT',
      value: ({ image }) => plainTime(image.Created),
      hidden,
    },
    {
      key: 'Containers',
      header: 'CONTAINERS',
      value: ({ image }) => (image.Containers < 0 ? 'N/A' : String(image.Containers)),
      hidden,
    },
  ];
}

/** Table cells stay short regardless of the number of nodes. */
function clusterColumns(nodes: number): Column<ImageRow>[] {
  return [
    {
      key: 'Nodes',
      header: 'NODES',
      value: ({ image }) => (image.Nodes ?? []).join(','),
      cell: ({ image: { Nodes = [] } }) =>
        nodes > 1 && Nodes.length === nodes ? `all ${nodes}` : someOf(Nodes),
    },
    {
      key: 'Services',
      header: 'SERVICES',
      value: ({ image }) => (image.Services ?? []).join(','),
      cell: ({ image }) => someOf(image.Services ?? []),
    },
  ];
}

/** `worker-1, worker-2 and 7 more` */
function someOf(names: readonly string[]): string {
  return truncatedList(names, names.length > SHOWN_MAX ? SHOWN_MAX - 1 : SHOWN_MAX);
}
