import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Lab, noLab, script } from '../../e2e/lab.ts';
import { seededRandom } from '../../support/seeded-random.ts';
import { keepLogs } from '../chaos/keep-logs.ts';
import { Hosts } from '../storm/hosts.ts';
import { DAEMON_FLAGS, SNAPSHOT_INTERVAL } from './ages.ts';
import { MIN_DEPLOYS, planYear } from './calendar.ts';
import { Year } from './year.ts';

const HELP = `usage: npm run check -- soak [--deploys 500] [--seed 1] [--checkout DIR] [--keep]

A year in compressed time, on three daemons with small disks: deploys with builds, nightly backups, standby
copies, cron jobs and chatty logs. Each month has a restore, a drain and a reboot, and each quarter a rollback
and the removal of kept copies. Exit code 1 if an operation fails, or a resource does not level off.

  --deploys N      at least ${MIN_DEPLOYS}; in a short year, histories and the Raft log may still be filling
  --seed S         draws the bad deploys
  --checkout DIR   runs the programs of another built checkout
  --keep           leaves the lab up after a failure: look around with SWARM_LAB=soak ./cluster.sh`;

const DISK = '400m';

const { values } = parseArgs({
  options: {
    deploys: { type: 'string', default: '500' },
    seed: { type: 'string', default: '1' },
    checkout: { type: 'string' },
    keep: { type: 'boolean', default: false },
    help: { type: 'boolean', short: 'h', default: false },
  },
});
const [deploys, seed] = [Number(values.deploys), Number(values.seed)];

if (values.help) console.log(HELP);
else if (noLab) fail(noLab);
else if (![deploys, seed].every(Number.isInteger) || deploys < MIN_DEPLOYS) {
  fail(`--seed takes a whole number, and --deploys one of at least ${MIN_DEPLOYS}`);
} else process.exitCode = (await main()) ? 0 : 1;
// Keep-alive connections would keep the process alive.
process.exit();

async function main(): Promise<boolean> {
  console.log(
    `${deploys} deploys, seed ${seed}, disks of ${DISK}, swarmd ${DAEMON_FLAGS.join(' ')}`,
  );
  process.env['SWARMD_FLAGS'] = DAEMON_FLAGS.join(' ');
  const interrupt = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => interrupt.abort());
  let isKept = false;
  try {
    const daemon = join(import.meta.dirname, 'probed-swarmd.sh');
    const initFlags = [`--snapshot-interval=${SNAPSHOT_INTERVAL}`];
    const lab = await Lab.up({ initFlags, disk: DISK, checkout: values.checkout, daemon });
    const year = new Year(new Hosts(lab), deploys);
    const steps = planYear(seededRandom(seed), deploys, lab.hosts);
    const failures = await year.run(steps, interrupt.signal);
    console.log(`\n${year.history.table()}\n`);
    if (failures.length === 0) {
      console.log('verdict: ok, no operation failed, and every figure levels off');
      return true;
    }
    console.log(`verdict: FAILED, seed ${seed}`);
    for (const failure of failures) console.log(`  ${failure.replaceAll('\n', '\n    ')}`);
    console.log(await keepLogs(lab, `${lab.name}-${seed}-logs`));
    isKept = values.keep;
    return false;
  } finally {
    if (!isKept) await script('down');
  }
}

function fail(message: string): void {
  console.error(`${message}\nnpm run check -- soak --help tells more`);
  process.exitCode = 2;
}
