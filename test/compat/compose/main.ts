/** `npm run check -- compose`: runs projects under Docker Compose and as stacks, and compares what their containers see. */
import { parseArgs } from 'node:util';
import { ACCEPTED } from './accepted.ts';
import { drawProject } from './drawn.ts';
import { COMPOSE, STACK } from './platforms.ts';
import { RECORDINGS, transcriptsOf } from './recordings.ts';
import type { Transcript } from './transcript.ts';
import { judge } from './verdict.ts';
import { WRITTEN } from './written.ts';

/** Docker's default address pools hold 31 networks. */
const DRAWN_MAX = 8;
const USAGE = `usage: sudo npm run check -- compose [OPTION...]
  --seed N               the seed of the first drawn project (default 1)
  --drawn N              the number of drawn projects (default 2, at most ${DRAWN_MAX})
  --only PATTERN         only the projects whose names match
  --reuse compose|stack  use that platform's transcripts in ${RECORDINGS}; repeatable
  --all                  also print the accepted differences`;

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    drawn: { type: 'string', default: '2' },
    only: { type: 'string', default: '' },
    reuse: { type: 'string', multiple: true, default: [] },
    all: { type: 'boolean' },
    help: { type: 'boolean' },
  },
});
const [seed, length] = [Number(values.seed), Number(values.drawn)];
const isValid =
  Number.isInteger(seed) &&
  length <= DRAWN_MAX &&
  values.reuse.every((name) => name === 'compose' || name === 'stack');
if (values.help || !isValid) {
  console.log(USAGE);
  process.exit(isValid ? 0 : 2);
}
const drawn = Array.from({ length }, (_, index) => drawProject(seed + index));
const projects = [...WRITTEN, ...drawn].filter(({ name }) => name.match(values.only));
if (projects.length === 0) throw new Error(`no project matches ${values.only}`);

const theirs = await transcriptsOf(COMPOSE, projects, values.reuse.includes('compose'));
const ours = await transcriptsOf(STACK, projects, values.reuse.includes('stack'));
const verdicts = projects.map((project, index) =>
  judge(project, theirs[index] as Transcript, ours[index] as Transcript, ACCEPTED),
);
const explained = verdicts.flatMap((verdict) => verdict.explained);
const problems = verdicts.flatMap((verdict) => verdict.problems);
for (const entry of ACCEPTED) {
  const texts = explained.filter((one) => one.entry === entry).map(({ text }) => text);
  if (values.all) console.log([`${entry.row}: ${entry.reason}`, ...texts].join('\n  '));
  // The written projects show every accepted difference.
  if (texts.length === 0 && !values.only && !entry.dependsOnHost)
    problems.push(`stale entry: ${entry.row}: ${entry.reason}`);
}
for (const problem of problems) console.log(problem);
const compared = verdicts.reduce((sum, verdict) => sum + verdict.compared, 0);
console.log(
  `${projects.length} projects, ${compared} facts, ${explained.length} accepted differences, ${problems.length} problems`,
);
process.exitCode = problems.length > 0 ? 1 : 0;
