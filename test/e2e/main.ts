import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { checkoutOf } from '../compat/checkout.ts';
import { LAST_RELEASE } from '../compat/releases.ts';
import { fetchDebianImage } from '../support/lab/debian-images.ts';
import { runFiles } from '../support/run-files.ts';
import { isLongTest, matching } from '../support/schedule.ts';
import { IS_IPV6, noLab } from './lab.ts';

// Runs the short e2e tests whose names contain any of the arguments.

/** These start first, so that none of them is left alone at the end. */
const SLOWEST = [
  'upgrade',
  'cluster-script',
  'overlay-walkthrough-ipv6',
  'lock',
  'released-state',
  'workloads',
  'ca',
  'clients',
];
/** Their recorded state has IPv4 addresses. */
const IPV4_ONLY = ['released-state'];
const FILE_TIMEOUT_MS = 1_200_000;

const stem = (name: string) => basename(name, '.test.ts');

function rank(name: string): number {
  const index = SLOWEST.indexOf(stem(name));
  return index < 0 ? SLOWEST.length : index;
}

/** Takes minutes on a new machine, which must not count against the timeout of any test. */
function prepare(): void {
  const run = (file: string, ...args: string[]) => execFileSync(file, args, { stdio: 'inherit' });
  run('test/support/install-packages.sh', 'tests');
  run('./cluster.sh', 'prepare');
  fetchDebianImage('postgres');
  try {
    checkoutOf(LAST_RELEASE.commit);
  } catch (error) {
    console.error(`release ${LAST_RELEASE.commit} did not build: ${error}`);
  }
}

const all = readdirSync(import.meta.dirname)
  .filter((name) => name.endsWith('.test.ts') && !isLongTest(name))
  .filter((name) => !(IS_IPV6 && IPV4_ONLY.includes(stem(name))))
  .sort((a, b) => rank(a) - rank(b) || a.localeCompare(b));
const files = matching(all, process.argv.slice(2)).map((name) => join(import.meta.dirname, name));

if (!noLab) prepare();
// Each file has its own lab and spends much of its time waiting.
await runFiles({ files, processes: 3, timeoutMs: FILE_TIMEOUT_MS });
