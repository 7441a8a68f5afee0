/**
 * The daemon of a worker is killed and started again: how long until its API answers, and how many
 * of its containers went on.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Round } from './support/alternate.ts';
import { compare } from './support/compare.ts';
import { findProcesses, startedAt } from './support/processes.ts';
import {
  runningTasks,
  type SwarmUnderTest,
  startService,
  timeUntil,
  uniqueSleep,
} from './support/swarm.ts';

const ROUNDS = Number(process.argv[2] ?? 5);
const TASKS = 5;
/** How long containers are watched after the API answers. */
const WATCH_MS = 5_000;

await compare({
  title: `Daemon of a worker killed and started, ${TASKS} tasks on it`,
  managers: 1,
  rounds: ROUNDS,
  prepare,
});

async function prepare(swarm: SwarmUnderTest): Promise<Round> {
  const worker = swarm.hosts[1] as string;
  const command = uniqueSleep();
  const containers = () => findProcesses((args) => args.join(' ') === command.join(' '));
  const id = await startService(swarm, {
    name: 'stays',
    replicas: TASKS,
    command,
    hostname: worker,
  });
  return async () => {
    const before = containers();
    const answered = await killAndRestart(swarm, worker);
    await sleep(WATCH_MS);
    const after = new Set(containers());
    const survived = before.filter((pid) => after.has(pid)).length;
    await timeUntil('all tasks run again', async () => {
      const api = swarm.api(swarm.hosts[0] as string);
      return (await runningTasks(api, id)).length === TASKS && containers().length === TASKS;
    });
    return [
      {
        what: 'process start to first response',
        unit: 'ms',
        samples: [answered],
        better: 'lower',
        target: '≤ 1,500',
      },
      {
        what: 'surviving containers',
        unit: `of ${TASKS}`,
        samples: [survived],
        better: 'higher',
        target: `${TASKS}`,
      },
    ];
  };
}

async function killAndRestart(swarm: SwarmUnderTest, host: string): Promise<number> {
  const old = swarm.daemonPid(host);
  process.kill(old, 'SIGKILL');
  await timeUntil('the daemon is gone', async () => !(await answers(swarm, host)));
  const restarted = swarm.restart(host);
  await timeUntil('the API answers', () => answers(swarm, host), { pollMs: 2 });
  const now = Date.now();
  await restarted;
  return now - startedAt(swarm.daemonPid(host));
}

async function answers(swarm: SwarmUnderTest, host: string): Promise<boolean> {
  const answer = swarm.api(host).send('GET', '/_ping', { timeoutMs: 500 });
  return answer.then(({ status }) => status === 200).catch(() => false);
}
