import { after, before, test } from 'node:test';
import { swarmIn } from '../bench/support/lab-swarm.ts';
import { OURS, swarmctlOf } from '../bench/support/programs.ts';
import type { SwarmUnderTest } from '../bench/support/swarm.ts';
import { assertWithinBudget } from '../bench/work/budgets.ts';
import { type Counts, PROBED_DAEMON, total } from '../bench/work/meter.ts';
import { runCommand, startTasks, write } from '../bench/work/workloads.ts';
import { image, Lab, noLab } from './lab.ts';

/** The budgets that need real daemons: their disks, containerd and the bundled client. */
const skip = noLab;
const TASKS = 24;
/** A manager that was not needed for the quorum may still lack the last write. */
const LAG = 0.01;
let swarm: SwarmUnderTest;

before(async () => {
  if (skip) return;
  const lab = await Lab.up({ managers: 3, workers: 0, daemon: PROBED_DAEMON });
  await lab.reach(...lab.hosts);
  const cli = swarmctlOf(OURS);
  swarm = swarmIn(lab, { name: OURS.name, isDocker: false, cli, image: image('busybox') });
});
after(() => swarm?.down());

/** Rounds down, which leaves out what is done once per node or per second, and not for each unit. */
function ofEach(counts: Counts): Counts {
  const whole = Object.entries(counts).map(
    ([name, count]) => [name, Math.floor(count + LAG)] as const,
  );
  const methods = Object.fromEntries(whole.filter(([name]) => name.startsWith('RPC ')));
  return { ...Object.fromEntries(whole), RPCs: total(methods) };
}

test('a write stays within its budget at the leader and at a follower', { skip }, async () => {
  for (const host of swarm.hosts.slice(0, 2))
    assertWithinBudget('write', ofEach(await write(swarm, { host, clients: 1, count: 300 })));
});

test('a task start stays within its budget', { skip }, async (t) => {
  const network = { Name: 'budget', Driver: 'overlay' };
  await swarm.api(swarm.hosts[0] as string).call('POST', '/networks/create', network);
  await startTasks(swarm, swarm.hosts.length, network.Name); // Pulls the image.
  const plain = await startTasks(swarm, TASKS);
  const onOverlay = await startTasks(swarm, TASKS, network.Name);
  t.diagnostic(JSON.stringify({ plain, onOverlay }));
  assertWithinBudget('task start', ofEach(plain));
  assertWithinBudget('task start on an overlay', ofEach(onOverlay));
});

test('a short command stays within its budget', { skip }, async () => {
  assertWithinBudget('node ls', await runCommand(swarm, 'node', 'ls'));
});
