import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { fetchDocker } from '../bench/support/docker-engine.ts';
import { checkoutOf } from '../compat/checkout.ts';
import { LAST_RELEASE, RELEASE_0_2_0, RELEASES } from '../compat/releases.ts';
import { quickRelease } from '../e2e/package/quick-release.ts';
import { releasePackage } from '../e2e/package/revision.ts';
import { systemImage } from '../e2e/package/system-image.ts';
import { fetchDebianImage } from '../support/lab/debian-images.ts';

/** The programs of install-pinned.sh that each file needs. */
const PINNED_PROGRAMS: Record<string, readonly string[]> = {
  'api-sockets': ['traefik'],
  'backup-commands': ['rclone', 'sshd'],
  'backup-node-faults': ['rclone'],
  'backup-target-faults': ['rclone'],
  'last-copies': ['rclone'],
  'old-buildah': ['buildah'],
  'port-forward': ['sshd'],
  import: ['sshd'],
  'import-cases': ['sshd'],
  'proxy-lifecycle': ['haproxy'],
  'recovery-drill': ['rclone'],
  'recovery-rehearsal': ['rclone'],
  'restic-faults': ['restic', 'rclone', 'sshd'],
  'restic-outages': ['restic', 'rclone'],
  'restic-targets': ['restic', 'rclone', 'sshd'],
  'proxy-traffic': ['haproxy'],
  'routes-clients': ['haproxy'],
  'stack-commands': ['sshd'],
  buildx: ['docker', 'docker-buildx', 'docker-compose', 'buildkitd'],
  'routes-acme': ['pebble', 'pebble-challtestsrv'],
  'routes-cutover': ['traefik', 'pebble', 'pebble-challtestsrv'],
  'routes-certificates': ['pebble', 'pebble-challtestsrv'],
  'routes-changes': ['pebble', 'pebble-challtestsrv'],
};

/** Takes minutes on a new machine, which must not count against the timeout of any test. */
export async function prepare(files: readonly string[]): Promise<void> {
  const run = (file: string, ...args: string[]) => execFileSync(file, args, { stdio: 'inherit' });
  if (process.getuid?.() !== 0) return void run('packaging/build.sh');
  const names = files.map((file) => basename(file, '.test.ts'));
  run('test/support/install-packages.sh', 'long');
  run('test/support/install-pinned.sh', ...names.flatMap((name) => PINNED_PROGRAMS[name] ?? []));
  if (names.includes('windows-client')) run('test/support/install-packages.sh', 'wine');
  run('./cluster.sh', 'prepare');
  run('packaging/build.sh', 'ts');
  if (!files.some((file) => file.startsWith('test/e2e/'))) return;
  fetchDebianImage('postgres');
  const sources = files.map((file) => readFileSync(file, 'utf8')).join();
  if (/\/(bare-hosts|provisioning)\.ts/.test(sources)) systemImage();
  if (/\/(quick-release|provisioning)\.ts/.test(sources)) quickRelease();
  if (names.some((name) => name.startsWith('second-week')))
    for (const name of ['django', 'nginx-server'] as const) fetchDebianImage(name);
  if (names.includes('cluster-upgrade')) releasePackage(LAST_RELEASE);
  if (names.includes('cluster-upgrade-faults')) releasePackage(RELEASE_0_2_0);
  if (names.some((name) => name.startsWith('import'))) await fetchDocker();
  for (const { commit } of RELEASES) {
    try {
      checkoutOf(commit);
    } catch (error) {
      console.error(`release ${commit} did not build: ${error}`);
    }
  }
}
