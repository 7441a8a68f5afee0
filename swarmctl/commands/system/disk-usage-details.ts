import type { NodeStorage, StorageKind, StorageUsage } from '../../../common/api/data/storage.ts';
import { humanSize } from '../../../common/formats/units.ts';
import { type Context, print } from '../../output/context.ts';
import { ago, shortId } from '../../output/human.ts';
import { compile, render } from '../../output/list.ts';
import { renderTable } from '../../output/table.ts';
import { titleOf } from './disk-usage-storage.ts';

interface ImageUsage {
  readonly Id: string;
  readonly RepoTags: readonly string[] | null;
  readonly Created: number;
  readonly Size: number;
  readonly SharedSize?: number;
  readonly Containers: number;
}

interface ContainerUsage {
  readonly Id: string;
  readonly Names: readonly string[];
  readonly Image: string;
  readonly State: string;
  readonly Status: string;
  readonly SizeRw?: number;
}

interface VolumeUsage {
  readonly Name: string;
  readonly UsageData?: { readonly RefCount: number; readonly Size: number } | null;
}

interface CacheUsage {
  readonly ID: string;
  readonly Type: string;
  readonly Size: number;
}

/** GET /system/df */
export interface DiskUsage extends Partial<StorageUsage> {
  readonly Nodes?: readonly NodeStorage[];
  readonly LayersSize: number;
  readonly Images: readonly ImageUsage[] | null;
  readonly Containers: readonly ContainerUsage[] | null;
  readonly Volumes: readonly VolumeUsage[] | null;
  readonly BuildCache?: readonly CacheUsage[] | null;
}

/** A title, and the headers of a row's fields in their order. */
const SECTIONS = {
  Images: [
    'Images space usage',
    'REPOSITORY,TAG,IMAGE ID,CREATED,SIZE,SHARED SIZE,UNIQUE SIZE,CONTAINERS',
  ],
  Containers: ['Containers space usage', 'CONTAINER ID,IMAGE,SIZE,STATUS,NAMES'],
  Volumes: ['Local Volumes space usage', 'VOLUME NAME,LINKS,SIZE'],
  BuildCache: ['Build cache usage', 'CACHE ID,CACHE TYPE,SIZE'],
  Copies: ['Volume copies and snapshots space usage', 'VOLUME NAME,TYPE,ON DISK'],
} as const;

const COPIES: readonly StorageKind[] = ['kept-copies', 'standby-copies', 'snapshots'];

type Row = Readonly<Record<string, string>>;
type Details = Readonly<Record<keyof typeof SECTIONS, readonly Row[]>>;

/** `system df --verbose`. As in Docker, a template gets all lists at once. */
export function printDetails(context: Context, usage: DiskUsage, format: string | undefined): void {
  const details = detailsOf(usage);
  if (format === 'json') print(context, JSON.stringify(details));
  else if (format && format !== 'table') print(context, render(compile(format), details));
  else {
    const tables = Object.entries(SECTIONS).map(([key, [title, headers]]) => {
      const rows = details[key as keyof Details].map((row) => Object.values(row));
      return `${title}:\n\n${renderTable(headers.split(','), rows)}`;
    });
    print(context, tables.join('\n\n'));
  }
}

function detailsOf({ Images, Containers, Volumes, BuildCache, Storage = [] }: DiskUsage): Details {
  return {
    Images: (Images ?? []).map(imageRow),
    Containers: (Containers ?? []).map(({ Id, Image, SizeRw = 0, Status, Names }) => ({
      ID: shortId(Id),
      Image: Image.replace(/@.*/, ''),
      Size: humanSize(SizeRw),
      Status,
      Names: Names.map((name) => name.slice(1)).join(','),
    })),
    Volumes: (Volumes ?? []).map(({ Name, UsageData }) => ({
      Name,
      Links: String(UsageData?.RefCount ?? 'N/A'),
      Size: UsageData && UsageData.Size >= 0 ? humanSize(UsageData.Size) : 'N/A',
    })),
    BuildCache: (BuildCache ?? []).map(({ ID, Type, Size }) => ({
      ID,
      CacheType: Type,
      Size: humanSize(Size),
    })),
    Copies: Storage.filter(({ Kind }) => COPIES.includes(Kind)).map(
      ({ Kind, Name = '', Size }) => ({ Name, Type: titleOf(Kind), DiskSize: humanSize(Size) }),
    ),
  };
}

function imageRow({ Id, RepoTags, Created, Size, SharedSize = 0, Containers }: ImageUsage): Row {
  const [, Repository = '<none>', Tag = '<none>'] = /^(.*):(.*)$/.exec(RepoTags?.[0] ?? '') ?? [];
  const shared = Math.max(SharedSize, 0);
  return {
    Repository,
    Tag,
    ID: shortId(Id),
    CreatedSince: ago(Created * 1_000, Date.now()),
    Size: humanSize(Size),
    SharedSize: humanSize(shared),
    UniqueSize: humanSize(Size - shared),
    Containers: String(Containers),
  };
}
