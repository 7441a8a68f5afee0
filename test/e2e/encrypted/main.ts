import { execFileSync } from 'node:child_process';
import { noGuestMachine, runOnGuestMachine } from '../../support/guest/machine.ts';

/**
 * Encrypted networks in a swarm of real daemons: where kernels cannot encrypt, tasks wait, and it says why; where they
 * can, tasks talk, nobody on the way reads it, and new keys lose no packet. Many changes of keys, and more,
 * `test/netdriver/overlay/encrypted*` shows, without daemons. Of the time, nearly all is spent in programs that start:
 * all is emulated.
 */
const TIMEOUT_MS = 3_600_000;
/** Seconds for each step of `cluster.sh`. */
const STEP = '1800';

const obstacle = noGuestMachine();
if (obstacle) throw new Error(obstacle);
execFileSync('./cluster.sh', ['prepare'], { stdio: 'inherit' });
const [only = ''] = process.argv.slice(2);
for (const name of ['swarm', 'data-path'].filter((one) => one.includes(only))) {
  await runOnGuestMachine({
    file: `test/e2e/encrypted/${name}.guest.ts`,
    environment: { SWARM_LAB_DEADLINE: STEP, SWARM_LAB: 'encrypted', SWARM_LAB_PREPARED: '1' },
    timeoutMs: TIMEOUT_MS,
  }).catch(() => {
    process.exitCode = 1; // What went wrong was printed.
  });
}
