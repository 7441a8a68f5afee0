import { execFileSync } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type BuiltImage, buildBusyboxImage, digestOf, withArchive } from './busybox-image.ts';
import { MARIADB } from './recipes/mariadb.ts';
import { NEXTJS } from './recipes/nextjs.ts';
import { POSTGRES } from './recipes/postgres.ts';
import { RABBITMQ } from './recipes/rabbitmq.ts';
import { type DebianRecipe, TRIPLET } from './recipes/recipe.ts';
import { WORDPRESS } from './recipes/wordpress.ts';

const CACHE = '/var/tmp/swarm-debian-images';
const SUITE_SCRIPT = fileURLToPath(new URL('../debian-suite.sh', import.meta.url));
const UNUSED = ['./usr/share/doc', './usr/share/locale', './usr/share/man', '*/lib/bitcode'];

/** Real servers for labs, which have no registry to pull them from: busybox plus Debian's packages. */
const RECIPES = {
  redis: {
    packages: ['redis-server', 'redis-tools', 'libatomic1', 'libjemalloc2', 'liblzf1'],
    programs: ['usr/bin/redis-check-rdb', 'usr/bin/redis-cli'],
    cmd: ['redis-server'],
  },
  postgres: POSTGRES,
  mariadb: MARIADB,
  rabbitmq: RABBITMQ,
  wordpress: WORDPRESS,
  nextjs: NEXTJS,
  django: {
    packages: [
      ...['python3-minimal', 'python3.11-minimal', 'libpython3.11-minimal', 'libpython3.11-stdlib'],
      ...['python3-django', 'python3-asgiref', 'python3-sqlparse', 'python3-tz', 'tzdata'],
      ...['python3-distutils', 'python3-gunicorn', 'python3-pkg-resources', 'python3-psycopg2'],
      ...['libpq5', 'libldap-2.5-0', 'libsasl2-2', 'libexpat1'],
    ],
    programs: ['usr/bin/python3.11', `usr/lib/${TRIPLET}/libpq.so.5`],
    cmd: ['python3'],
  },
  // The registry's `nginx` is BusyBox.
  'nginx-server': {
    packages: ['nginx'],
    programs: ['usr/sbin/nginx'],
    files: { 'var/lib/nginx/.keep': '' },
    cmd: ['nginx'],
    stopSignal: 'SIGQUIT',
  },
} satisfies Record<string, DebianRecipe>;

export type DebianImage = keyof typeof RECIPES;
export const DEBIAN_IMAGES = Object.keys(RECIPES);
export const isDebianImage = (name: string): name is DebianImage => DEBIAN_IMAGES.includes(name);

/** Downloads the image's packages unless they are cached. A lab's namespaces cannot, so call this first. */
export function fetchDebianImage(name: DebianImage): string {
  const { packages, programs, sources = {}, build }: DebianRecipe = RECIPES[name];
  const inputs = digestOf(Buffer.from(JSON.stringify([packages, programs, sources, build])));
  const archive = join(CACHE, `${name}-${inputs.slice(-12)}.tar`);
  if (existsSync(archive)) return archive;
  const root = join(CACHE, `${name}.${process.pid}`);
  try {
    execFileSync(SUITE_SCRIPT, ['bookworm', 'unpack', root, ...packages]);
    for (const [path, text] of Object.entries(sources)) {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), text);
    }
    if (build) execFileSync('bash', ['-ec', build], { cwd: root, encoding: 'utf8' });
    addLibraries(root, programs);
    const excludes = UNUSED.map((pattern) => `--exclude=${pattern}`);
    // Without the top-level directories: the busybox layer has them, and buildah refuses duplicates.
    const paths = readdirSync(root).flatMap((top) =>
      readdirSync(join(root, top)).map((name) => `./${top}/${name}`),
    );
    execFileSync('tar', ['-cf', `${root}.tar`, '-C', root, ...excludes, ...paths]);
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
  const libraries = join(root, 'usr/lib', TRIPLET);
  const listing = execFileSync(
    'ldd',
    programs.map((program) => join(root, program)),
    {
      env: { ...process.env, LD_LIBRARY_PATH: `${libraries}:${join(root, 'lib', TRIPLET)}` },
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
