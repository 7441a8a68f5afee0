import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parseArgs } from 'node:util';
import { fetchDocker } from '../bench/support/docker-engine.ts';
import { checkoutOf } from '../compat/checkout.ts';
import { LAST_RELEASE, RELEASE_0_2_0, RELEASES } from '../compat/releases.ts';
import { commitSeed } from '../sim/batch/commit-seed.ts';
import { fetchDebianImage } from '../support/lab/debian-images.ts';
import { runFiles } from '../support/run-files.ts';
import { matching, rotated } from '../support/schedule.ts';
import { IS_IPV6, noLab } from './lab.ts';
import { quickRelease } from './package/quick-release.ts';
import { releasePackage } from './package/revision.ts';
import { systemImage } from './package/system-image.ts';

/** Runs the e2e tests; with `--long`, those in `long/`. HACKING.md describes the arguments. */
const { positionals: filters, values } = parseArgs({
  allowPositionals: true,
  options: {
    long: { type: 'boolean' },
    rotate: { type: 'boolean' },
    'start-by': { type: 'string' },
  },
});

/** These start first, so that none of them is left alone at the end. */
const SLOWEST = [
  'cluster-maintenance',
  'second-week',
  'mishaps-hosts',
  'mishaps-deploys',
  'upgrade',
  'cluster-script',
  'overlay-walkthrough-ipv6',
  'lock',
  'released-state',
  'restart',
  'workloads',
  'ca',
  'clients',
];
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
/** Their recorded state has IPv4 addresses. */
const IPV4_ONLY = [
  'released-state',
  'released-state-earlier',
  'released-cluster-backup',
  'upgraded-state',
];
/** .ci/run relies on this bound. */
const FILE_TIMEOUT_MS = 1_200_000;

const stem = (name: string) => basename(name, '.test.ts');

function rank(name: string): number {
  const index = SLOWEST.indexOf(stem(name));
  return index < 0 ? SLOWEST.length : index;
}

/** Takes minutes on a new machine, which must not count against the timeout of any test. */
async function prepare(names: readonly string[]): Promise<void> {
  const run = (file: string, ...args: string[]) => execFileSync(file, args, { stdio: 'inherit' });
  const programs = names.flatMap((name) => PINNED_PROGRAMS[stem(name)] ?? []);
  run('test/support/install-packages.sh', values.long ? 'long' : 'tests');
  run('test/support/install-pinned.sh', ...programs);
  if (names.includes('windows-client.test.ts')) run('test/support/install-packages.sh', 'wine');
  run('./cluster.sh', 'prepare');
  fetchDebianImage('postgres');
  const sources = names.map((name) => readFileSync(join(directory, name), 'utf8')).join();
  if (/\/(bare-hosts|provisioning)\.ts/.test(sources)) systemImage();
  if (/\/(quick-release|provisioning)\.ts/.test(sources)) quickRelease();
  if (names.includes('second-week.test.ts'))
    for (const name of ['django', 'nginx-server'] as const) fetchDebianImage(name);
  if (names.includes('cluster-upgrade.test.ts')) releasePackage(LAST_RELEASE);
  if (names.includes('cluster-upgrade-faults.test.ts')) releasePackage(RELEASE_0_2_0);
  if (names.some((name) => stem(name).startsWith('import'))) await fetchDocker();
  for (const { commit } of values.long ? RELEASES : [LAST_RELEASE]) {
    try {
      checkoutOf(commit);
    } catch (error) {
      console.error(`release ${commit} did not build: ${error}`);
    }
  }
}

const startBy = values['start-by'] === undefined ? Infinity : Date.parse(values['start-by']);
if (Number.isNaN(startBy)) throw new Error('--start-by takes a time such as 2030-01-31T12:00:00Z');
const mayStart = () => Date.now() <= startBy;

const directory = join(import.meta.dirname, values.long ? 'long' : '');
const all = readdirSync(directory)
  .filter((name) => name.endsWith('.test.ts') && !(IS_IPV6 && IPV4_ONLY.includes(stem(name))))
  .sort((a, b) => rank(a) - rank(b) || a.localeCompare(b));
const names = rotated(matching(all, filters), values.rotate ? commitSeed('.') : 0);

if (!noLab && mayStart()) await prepare(names);
const files = names.map((name) => join(directory, name));
// Each file has its own lab and spends much of its time waiting.
await runFiles({ files, processes: 3, timeoutMs: FILE_TIMEOUT_MS, mayStart });
