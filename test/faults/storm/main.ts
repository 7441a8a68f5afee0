import { loadavg } from 'node:os';
import { parseArgs } from 'node:util';
import { Lab, noLab, script } from '../../e2e/lab.ts';
import { seededRandom } from '../../support/seeded-random.ts';
import { keepLogs } from '../chaos/keep-logs.ts';
import { FAULTS, type FaultKind, planRounds } from './plan.ts';
import { describeRound, faultList, LEGEND, summary } from './report.ts';
import { type RoundResult, runStorm } from './storm.ts';

const HELP = `usage: npm run check -- storm [--rounds 20] [--seed 1] [--only FAULT]... [--keep]

A swarm of real processes on five hosts, with services, virtual addresses, names, published ports, and
containers on every kind of network. Each round strikes one host, or two, with a fault. All the time new
connections are made through every node. After each fault the storm waits until the kernel, the names and
the containers of every node are what the managers want. Exit code 1 when that does not come about.

  --rounds N     how many
  --seed S       the same seed stands for the same faults, on the same hosts
  --only FAULT   no others; may be given several times
  --keep         leaves the lab up when something differs: look around with SWARM_LAB=storm ./cluster.sh

Faults:
${faultList()}

The clock that is set is that of swarmd alone: kernel and containers have the machine's.`;

/** Of the file system with the state of a host. */
const DISK = '128m';
const SHOWN_MAX = 40;

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '20' },
    seed: { type: 'string', default: '1' },
    only: { type: 'string', multiple: true, default: [] },
    keep: { type: 'boolean', default: false },
    help: { type: 'boolean', short: 'h', default: false },
  },
});
const [rounds, seed] = [Number(values.rounds), Number(values.seed)];
const unknown = values.only.filter((name) => !FAULTS.includes(name as FaultKind));

if (values.help) console.log(HELP);
else if (noLab) fail(noLab);
else if (![rounds, seed].every((value) => Number.isInteger(value) && value > 0)) {
  fail('--rounds and --seed take a whole number above 0');
} else if (unknown.length > 0) {
  fail(`there is no fault '${unknown[0]}'; there are: ${FAULTS.join(', ')}`);
} else process.exitCode = (await main(values.only as FaultKind[])) ? 0 : 1;
// Connections that never got an answer would keep the process alive.
process.exit();

async function main(only: readonly FaultKind[]): Promise<boolean> {
  const began = performance.now();
  const results: RoundResult[] = [];
  const interrupted = () => void script('down').finally(() => process.exit(130));
  process.once('SIGINT', interrupted).once('SIGTERM', interrupted);
  console.log(
    `${LEGEND}\n\n${rounds} rounds, seed ${seed}; starting the lab, which takes a minute`,
  );
  const faults = only.length > 0 ? only : FAULTS;
  let isKept = false;
  try {
    const lab = await Lab.up({
      managers: 3,
      workers: 2,
      disk: DISK,
      clocks: faults.includes('clock'),
    });
    const onRound = (result: RoundResult) => {
      results.push(result);
      console.log(describeRound(results.length, result));
    };
    const plan = planRounds(seededRandom(seed), { hosts: lab.hosts, rounds, faults });
    const differences = await runStorm({ lab, onRound }, plan).catch((error) => {
      return [error instanceof Error ? (error.stack ?? error.message) : String(error)];
    });
    if (results.length > 0) console.log(`\n${summary(results)}`);
    const took = ((performance.now() - began) / 1_000).toFixed(0);
    console.log(`\ntook ${took} s, load ${loadavg()[0]?.toFixed(1)}`);
    if (differences.length === 0) {
      console.log('verdict: ok, nothing differed after any round, and nothing was left at the end');
      return true;
    }
    console.log(`verdict: FAILED, seed ${seed}, round ${results.length}. What differs:`);
    for (const line of differences.slice(0, SHOWN_MAX)) console.log(`  ${line}`);
    const more = differences.length - SHOWN_MAX;
    if (more > 0) console.log(`  and ${more} more`);
    console.log(await keepLogs(lab, `storm-${seed}-logs`));
    isKept = values.keep;
    return false;
  } finally {
    if (!isKept) await script('down');
  }
}

function fail(message: string): void {
  console.error(`${message}\nnpm run check -- storm --help tells more`);
  process.exitCode = 2;
}
