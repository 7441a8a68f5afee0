import { execFileSync } from 'node:child_process';
import { fetchDocker } from '../bench/support/docker-engine.ts';
import { checkoutOf } from '../compat/checkout.ts';
import { LAST_RELEASE, RELEASES } from '../compat/releases.ts';
import { quickRelease } from '../e2e/package/quick-release.ts';
import { releasePackage } from '../e2e/package/revision.ts';
import { systemImage } from '../e2e/package/system-image.ts';
import { DEBIAN_IMAGES, type DebianImage, fetchDebianImage } from '../support/lab/debian-images.ts';
import type { LongTest } from './long-tests.ts';

type Provider = readonly [need: string, provide: () => unknown];

/** What may follow `// @needs`, besides the programs of install-pinned.sh. */
export const PROVIDERS = new Map<string, () => unknown>([
  // Not installed: the file is left out where hosts have only IPv6.
  ['ipv4', () => {}],
  ['wine', () => run('test/support/install-packages.sh', 'wine')],
  ['docker-engine', fetchDocker],
  ['system-image', systemImage],
  ['quick-release', quickRelease],
  ['releases', buildReleases],
  ['package:last', () => releasePackage(LAST_RELEASE)],
  ...RELEASES.map((each): Provider => [`package:${each.version}`, () => releasePackage(each)]),
  ...DEBIAN_IMAGES.map(
    (name): Provider => [`image:${name}`, () => fetchDebianImage(name as DebianImage)],
  ),
]);

/** Takes minutes on a new machine, which must not count against the timeout of any test. */
export async function prepare(tests: readonly LongTest[]): Promise<void> {
  if (process.getuid?.() !== 0) return run('packaging/build.sh');
  const needs = [...new Set(tests.flatMap((test) => test.needs))];
  run('test/support/install-packages.sh', 'long');
  // Labs get the package's restic here, instead of Debian's.
  run('test/support/install-pinned.sh', 'restic', ...needs.filter((need) => !PROVIDERS.has(need)));
  run('./cluster.sh', 'prepare');
  if (tests.some(({ file }) => entryOf(file) !== file)) run('packaging/build.sh', 'ts');
  if (tests.some(({ startsLab }) => startsLab)) fetchDebianImage('postgres');
  for (const need of needs) await PROVIDERS.get(need)?.();
}

/** The e2e tests run from their sources. The others are bound by CPU, and faster when compiled. */
export function entryOf(file: string): string {
  return file.startsWith('test/e2e/') ? file : `dist/${file.replace(/ts$/, 'js')}`;
}

function buildReleases(): void {
  for (const { commit } of RELEASES) {
    try {
      checkoutOf(commit);
    } catch (error) {
      console.error(`release ${commit} did not build: ${error}`);
    }
  }
}

function run(file: string, ...args: string[]): void {
  execFileSync(file, args, { stdio: 'inherit' });
}
