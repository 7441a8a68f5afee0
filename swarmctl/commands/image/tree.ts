import { humanSize } from '../../../common/formats/units.ts';
import { shortId } from '../../output/human.ts';
import { renderTable } from '../../output/table.ts';

interface Manifest {
  readonly ID: string;
  readonly Size: { readonly Content: number; readonly Total: number };
  /** Absent for attestations. */
  readonly ImageData?: {
    readonly Platform: {
      readonly os: string;
      readonly architecture: string;
      readonly variant?: string;
    };
    readonly Containers: readonly string[] | null;
  };
}

export interface TreeImage {
  readonly Id: string;
  readonly RepoTags: readonly string[] | null;
  readonly Size: number;
  readonly Manifests?: readonly Manifest[];
}

/** `image ls --tree`: each name with the platforms that are stored for it. */
export function imageTree(images: readonly TreeImage[]): string {
  return renderTable(
    ['IMAGE', 'ID', 'DISK USAGE', 'CONTENT SIZE', 'IN USE'],
    images.flatMap(rowsOf),
  );
}

function rowsOf({ Id, RepoTags, Size, Manifests = [] }: TreeImage): string[][] {
  const platforms = Manifests.filter(({ ImageData }) => ImageData);
  const branches = platforms.map((manifest, at) => {
    const { os, architecture, variant } = manifest.ImageData?.Platform ?? {};
    const name = [os, architecture, variant].filter(Boolean).join('/');
    const branch = at === platforms.length - 1 ? '└─' : '├─';
    return [`${branch} ${name}`, shortId(manifest.ID), ...usageOf([manifest])];
  });
  const usage = Manifests.length > 0 ? usageOf(Manifests) : [humanSize(Size)];
  const names = RepoTags?.length ? RepoTags : ['<untagged>'];
  return names.flatMap((name) => [[name, shortId(Id), ...usage], ...branches]);
}

function usageOf(manifests: readonly Manifest[]): string[] {
  const sum = (key: keyof Manifest['Size']): string =>
    humanSize(manifests.reduce((total, { Size }) => total + Size[key], 0));
  const isUsed = manifests.some(({ ImageData }) => ImageData?.Containers?.length);
  return [sum('Total'), sum('Content'), isUsed ? 'yes' : ''];
}
