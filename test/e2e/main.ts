import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { runFiles } from '../support/run-files.ts';
import { isLongTest, matching } from '../support/schedule.ts';
import { IS_IPV6 } from './lab.ts';

// Runs the short e2e tests whose names contain any of the arguments. Run prepare.ts first.

/** These start first, so that none of them is left alone at the end. */
const SLOWEST = [
  'upgrade',
  'released-state',
  'released-api',
  'workloads',
  'operations',
  'docker-cli',
  'cluster-api',
  'managers',
  'overlay-walkthrough',
  'cluster-script',
  'stack',
];
/** Their recorded state has IPv4 addresses. */
const IPV4_ONLY = ['released-state'];
const FILE_TIMEOUT_MS = 1_200_000;

const stem = (name: string) => basename(name, '.test.ts');

function rank(name: string): number {
  const index = SLOWEST.indexOf(stem(name));
  return index < 0 ? SLOWEST.length : index;
}

const all = readdirSync(import.meta.dirname)
  .filter((name) => name.endsWith('.test.ts') && !isLongTest(name))
  .filter((name) => !(IS_IPV6 && IPV4_ONLY.includes(stem(name))))
  .sort((a, b) => rank(a) - rank(b) || a.localeCompare(b));
const files = matching(all, process.argv.slice(2)).map((name) => join(import.meta.dirname, name));

process.env['SWARM_LAB_PREPARED'] = '1';
// Each file has its own lab and spends much of its time waiting.
await runFiles({ files, processes: 3, timeoutMs: FILE_TIMEOUT_MS });
