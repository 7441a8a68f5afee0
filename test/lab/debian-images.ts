import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  type BuiltImage,
  buildBusyboxImage,
  type ImageRecipe,
  withArchive,
} from './busybox-image.ts';

const CACHE = '/var/tmp/swarm-debian-images';
const SUITE_SCRIPT = fileURLToPath(new URL('../support/debian-suite.sh', import.meta.url));

interface DebianRecipe extends ImageRecipe {
  /** Libraries that are not listed here come from this machine. */
  readonly packages: readonly string[];
  /** The programs whose shared libraries the image needs. */
  readonly programs: readonly string[];
}

/** Real servers for labs, which have no registry to pull them from: busybox plus Debian's packages. */
const RECIPES = {
  redis: {
    packages: ['redis-server', 'redis-tools', 'libatomic1', 'libjemalloc2', 'liblzf1'],
    programs: ['usr/bin/redis-check-rdb', 'usr/bin/redis-cli'],
    cmd: ['redis-server'],
  },
} satisfies Record<string, DebianRecipe>;

export type DebianImage = keyof typeof RECIPES;

/** Downloads the image's packages unless they are cached. A lab's namespaces cannot, so call this first. */
export function fetchDebianImage(name: DebianImage): string {
  const archive = join(CACHE, `${name}.tar`);
  if (existsSync(archive)) return archive;
  const { packages, programs } = RECIPES[name];
  const root = join(CACHE, `${name}.${process.pid}`);
  try {
    execFileSync(SUITE_SCRIPT, ['bookworm', 'unpack', root, ...packages]);
    addLibraries(root, programs);
    execFileSync('tar', ['-cf', `${root}.tar`, '-C', root, '--exclude=./usr/share/doc', '.']);
    renameSync(`${root}.tar`, archive);
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
  return archive;
}

export async function buildDebianImage(name: DebianImage): Promise<BuiltImage> {
  return withArchive(await buildBusyboxImage(RECIPES[name]), readFileSync(fetchDebianImage(name)));
}

function addLibraries(root: string, programs: readonly string[]): void {
  const triplet = `${process.arch === 'arm64' ? 'aarch64' : 'x86_64'}-linux-gnu`;
  const libraries = join(root, 'usr/lib', triplet);
  const listing = execFileSync(
    'ldd',
    programs.map((program) => join(root, program)),
    {
      env: { ...process.env, LD_LIBRARY_PATH: libraries },
      encoding: 'utf8',
    },
  );
  if (listing.includes('not found')) throw new Error(`a package is missing:\n${listing}`);
  for (const [, arrow, path = ''] of listing.matchAll(/(=> )?(\/\S+) \(0x/g)) {
    if (path.startsWith(root)) continue;
    // The dynamic loader is listed without an arrow, and must keep its path.
    const target = arrow ? join(libraries, basename(path)) : join(root, path);
    mkdirSync(join(target, '..'), { recursive: true });
    copyFileSync(path, target);
  }
}
