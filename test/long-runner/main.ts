import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { runFiles } from '../support/run-files.ts';
import { isLongTest, matching, rotated } from '../support/schedule.ts';
import { prepare } from './prepare.ts';

// Runs the long tests. HACKING.md describes the arguments.
const { positionals: filters, values } = parseArgs({
  allowPositionals: true,
  options: { rotate: { type: 'boolean' }, 'start-by': { type: 'string' } },
});

/** Their recorded state has IPv4 addresses. */
const IPV4_ONLY = /\/(released-state|released-cluster-backup|upgraded-state)/;
/** .ci/run relies on this bound. */
const FILE_TIMEOUT_MS = 1_200_000;

const startBy = values['start-by'] === undefined ? Infinity : Date.parse(values['start-by']);
if (Number.isNaN(startBy)) throw new Error('--start-by takes a time such as 2030-01-31T12:00:00Z');
const mayStart = () => Date.now() <= startBy;
const commitHash = () => execFileSync('git', ['rev-parse', 'HEAD'], { encoding: 'utf8' });

const all = readdirSync('test', { recursive: true, encoding: 'utf8' })
  .map((file) => `test/${file}`)
  .filter((file) => isLongTest(file))
  .filter((file) => !(process.env['SWARM_E2E_IPV6'] === '1' && IPV4_ONLY.test(file)))
  .sort();
const seed = values.rotate ? Number.parseInt(commitHash().slice(0, 7), 16) : 0;
const files = rotated(matching(all, filters), seed);

if (mayStart()) await prepare(files);
await runFiles({
  files,
  processes: 3,
  timeoutMs: FILE_TIMEOUT_MS,
  mayStart,
  isSerial: (file) => readFileSync(file, 'utf8').includes('runInGuest('),
  entryOf: (file) => (file.startsWith('test/e2e/') ? file : `dist/${file.replace(/ts$/, 'js')}`),
});
