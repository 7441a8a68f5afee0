import { posix } from 'node:path';
import { groupBy } from '../../../common/base/group-by.ts';
import { SEED_LABEL } from '../../../common/data/volume-policy.ts';
import { DIRECTORY_BIT, seedTarget } from '../../../common/data/volume-seed.ts';
import * as is from '../../../common/system/storage/shape.ts';
import type { InjectedFile } from '../types.ts';

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

export interface SeedEntry extends Owner {
  /** Relative to the volume; '' for its root. */
  readonly path: string;
  readonly mode: number;
  /** The host file with the content. A directory has none. */
  readonly content?: string;
}

/** The files that a container's start merges into a volume. */
export interface Seed {
  readonly volume: string;
  /** The source as users know it, such as `./data`. */
  readonly label: string;
  /** The parts of the volume for which `entries` is complete. */
  readonly subpaths: readonly string[];
  readonly entries: readonly SeedEntry[];
}

interface SeedMount {
  readonly source: string;
  readonly subpath: string;
  readonly labels: Readonly<Record<string, string>>;
}

export const seedShape = is.object<Seed>({
  volume: is.string,
  label: is.string,
  subpaths: is.listOf(is.string),
  entries: is.listOf(
    is.object<SeedEntry>({
      path: is.string,
      mode: is.number,
      uid: is.number,
      gid: is.number,
      content: is.optional(is.string),
    }),
  ),
});

/** Separates the files to seed from those to mount. `written` has the host path of each of `files`. */
export function splitSeeds<Written extends { readonly source: string }>(
  mounts: readonly SeedMount[],
  files: readonly InjectedFile[],
  written: readonly Written[],
): { seeds: Seed[]; injected: Written[] } {
  const seeded = mounts.filter(({ labels, source }) => source && SEED_LABEL in labels);
  const taken = new Set<number>();
  const seeds = Array.from(
    groupBy(seeded, ({ source }) => source),
    ([volume, own]) => {
      const root = seedTarget(volume);
      const entries = files.flatMap(({ path, mode, uid, gid }, index): SeedEntry[] => {
        if (path !== root && !path.startsWith(`${root}/`)) return [];
        taken.add(index);
        const content = mode & DIRECTORY_BIT || path === root ? undefined : written[index]?.source;
        return [
          {
            path: posix.relative(root, path),
            mode: mode & 0o777,
            uid,
            gid,
            ...(content && { content }),
          },
        ];
      });
      const label = own[0]?.labels[SEED_LABEL] ?? '';
      return { volume, label, subpaths: own.map(({ subpath }) => subpath), entries };
    },
  );
  return {
    // Without entries the label was only copied, for example to a standalone container.
    seeds: seeds.filter(({ entries }) => entries.length > 0),
    injected: written.filter((_, index) => !taken.has(index)),
  };
}
