// Runs the long tests. HACKING.md describes the arguments and the record.
import { homedir, release } from 'node:os';
import { join } from 'node:path';
import { errorMessage } from '../../common/base/errors.ts';
import { runFiles } from '../support/run-files.ts';
import { matching, rotated } from '../support/schedule.ts';
import { type Arguments, parseArguments, USAGE } from './arguments.ts';
import { type LongTest, longTests } from './long-tests.ts';
import { entryOf, prepare } from './prepare.ts';
import { Progress } from './progress.ts';
import { PassRecord } from './record.ts';
import { changedInput, recordKeys, whyUnrecorded } from './record-keys.ts';
import { type Selection, selectChanged } from './selection.ts';
import { SourceGraph } from './source-graph.ts';
import { WorkingTree } from './working-tree.ts';

/** .ci/run relies on this bound. */
const FILE_TIMEOUT_MS = 1_200_000;
const RECORD = join(homedir(), '.cache/swarm-ts/long-tests');

const args = orUsage(() => parseArguments(process.argv.slice(2)));
if (args.help) {
  console.log(USAGE);
  process.exit();
}
const tree = new WorkingTree('.');
const stamps = tree.stamps();
const graph = new SourceGraph(stamps.keys(), (path) => tree.read(path));
const { tests, selection } = orUsage(() => select(args));
for (const path of selection?.uncovered ?? []) console.log(`No long test covers ${path}`);

const unrecorded = whyUnrecorded(process.env, process.execArgv);
const platform = [release(), process.arch, process.version, process.getuid?.()].join(' ');
const progress = new Progress({
  tests,
  record: new PassRecord(RECORD),
  keyOf: recordKeys(graph, { env: process.env, platform }),
  rerun: args.rerun || unrecorded !== undefined,
  changedInput: (test) => changedInput(test, stamps, tree.stamps()),
});

if (args.list) for (const test of tests) console.log(listed(test));
else if (progress.pending.length > 0) await run(progress.pending);
console.log(unrecorded ? `The record is not used with ${unrecorded}.` : progress.summary());

function orUsage<T>(step: () => T): T {
  try {
    return step();
  } catch (error) {
    console.error(`${errorMessage(error)}\n${USAGE}`);
    process.exit(2);
  }
}

function select({ filters, since }: Arguments): { tests: LongTest[]; selection?: Selection } {
  const changed = since === undefined ? undefined : tree.changedSince(since);
  const all = longTests(graph);
  const named = matching(
    all.map(({ file }) => file),
    filters,
  );
  const hasIpv4 = process.env['SWARM_E2E_IPV6'] !== '1';
  const tests = all.filter(
    ({ file, needs }) => named.includes(file) && (hasIpv4 || !needs.includes('ipv4')),
  );
  if (!changed) return { tests };
  const selection = selectChanged(graph, all, changed);
  return { tests: tests.filter(({ file }) => selection.reasons.has(file)), selection };
}

function listed(test: LongTest): string {
  const [first, ...others] = selection?.reasons.get(test.file) ?? [];
  const state = progress.pending.includes(test) ? '' : ' (passed)';
  const more = others.length > 0 ? `, and ${others.length} more` : '';
  return `${test.file}${state}${first ? `: ${first}${more}` : ''}`;
}

async function run(pending: readonly LongTest[]): Promise<void> {
  const mayStart = () => Date.now() <= args.startBy;
  if (mayStart()) await prepare(pending);
  // Guests run one at a time, so they start first.
  const ordered = pending.toSorted((a, b) => Number(b.startsGuest) - Number(a.startsGuest));
  const seed = args.rotate ? Number.parseInt(tree.head().slice(0, 7), 16) : 0;
  const testOf = (file: string) => pending.find((test) => test.file === file) as LongTest;
  await runFiles({
    files: rotated(ordered, seed).map(({ file }) => file),
    // Most files have their own lab, and spend much of their time waiting.
    processes: 3,
    timeoutMs: FILE_TIMEOUT_MS,
    mayStart,
    entryOf,
    isSerial: (file) => testOf(file).startsGuest,
    onEnded(file, results) {
      if (!unrecorded) progress.ended(testOf(file), results);
    },
  });
}
