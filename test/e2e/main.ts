import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { checkoutOf } from '../compat/checkout.ts';
import { RELEASES } from '../compat/releases.ts';
import { runFiles } from '../support/run-files.ts';

/** Runs the e2e tests, or those whose names contain the given text; with `--long`, those in `long/`. */
const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { long: { type: 'boolean' } },
});
const [wanted = ''] = positionals;
const directory = join(import.meta.dirname, values.long ? 'long' : '');
/** The longest first, so that none of them is left alone at the end. */
const LONG = [
  'upgrade',
  'overlay-walkthrough-ipv6',
  'lock',
  'released-state',
  'restart',
  'ca',
  'clients',
];
const rank = (name: string) => (LONG.includes(stem(name)) ? LONG.indexOf(stem(name)) : LONG.length);
const stem = (name: string) => name.replace('.test.ts', '');

const files = readdirSync(directory)
  .filter((name) => name.endsWith('.test.ts') && name.includes(wanted))
  .sort((a, b) => rank(a) - rank(b) || a.localeCompare(b))
  .map((name) => join(directory, name));

// Building takes minutes on a new machine, which must not count against the timeout of any test.
if (process.getuid?.() === 0) {
  execFileSync('./cluster.sh', ['prepare'], { stdio: 'inherit' });
  for (const { commit } of RELEASES) {
    try {
      checkoutOf(commit);
    } catch (error) {
      console.error(`release ${commit} did not build: ${error}`);
    }
  }
}
// Each file has its own lab and spends much of its time waiting.
await runFiles({ files, processes: 3, timeoutMs: 1_200_000 });
