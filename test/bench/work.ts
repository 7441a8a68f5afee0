/**
 * Counts the work of three managers instead of timing it, so that a busy machine changes little.
 * The second column is the last release, or SWARM_BASELINE.
 * Arguments: [writes] [tasks] [idle] [command], by default all; `rpcs` adds a row per RPC method.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { checkoutOf } from '../compat/checkout.ts';
import { LAST_RELEASE } from '../compat/releases.ts';
import { unpackedRelease } from '../e2e/package/revision.ts';
import { upOurs } from './support/ours.ts';
import { memoryOf } from './support/processes.ts';
import { BASELINE, type Build, OURS } from './support/programs.ts';
import { type Figure, type Measured, print } from './support/report.ts';
import { type SwarmUnderTest, startService } from './support/swarm.ts';
import { type Counts, loadedScripts, PROBED_DAEMON, total, workOf } from './work/meter.ts';
import { runCommand, startTasks, write } from './work/workloads.ts';

type Rows = Record<string, Counts>;

const TASKS = 24;
const MINUTE_MS = 60_000;
/** Until the daemon counts as idle, and has returned its memory. */
const SETTLE_MS = 60_000;
/** `idle` is first, because it is about a new swarm. */
const PARTS = { idle, command, tasks, writes };

const args = process.argv.slice(2);
const named = Object.entries(PARTS).filter(([name]) => args.includes(name));
const parts = (named.length > 0 ? named : Object.entries(PARTS)).map(([, part]) => part);

print('Work of 3 managers', [await measure(OURS), await measure(BASELINE ?? lastRelease())]);

/** As a package if ours is one, since the version of Node.js changes every count. */
function lastRelease(): Build {
  const name = LAST_RELEASE.version.replaceAll('.', '-');
  if (OURS.package) return { name, package: unpackedRelease(LAST_RELEASE) };
  return { name, checkout: checkoutOf(LAST_RELEASE.commit) };
}

async function measure(build: Build): Promise<Measured> {
  const swarm = await upOurs(build, 3, 0, PROBED_DAEMON);
  try {
    const rows: Rows = {};
    for (const part of parts) Object.assign(rows, await part(swarm));
    return { name: build.name, figures: Object.entries(rows).flatMap(figuresOf) };
  } finally {
    await swarm.down();
  }
}

function figuresOf([what, counts]: [string, Counts]): Figure[] {
  return Object.entries(counts)
    .filter(([name]) => args.includes('rpcs') || !name.startsWith('RPC '))
    .map(([name, count]) => ({ what: `${what}: ${name}`, samples: [count], better: 'lower' }));
}

async function idle(swarm: SwarmUnderTest): Promise<Rows> {
  const [leader = '', follower = ''] = swarm.hosts;
  const id = await startService(swarm, { name: 'rest', replicas: 3, command: ['sleep', '1d'] });
  await sleep(SETTLE_MS);
  const minute = (host: string) =>
    workOf(swarm, { hosts: [host], units: 1 }, () => sleep(MINUTE_MS));
  const [ofLeader, ofFollower] = await Promise.all([minute(leader), minute(follower)]);
  const { anonymous } = memoryOf(swarm.daemonPid(follower));
  const code = total(await loadedScripts(swarm, follower)) / 1e3;
  await swarm.api(leader).call('DELETE', `/services/${id}`);
  return {
    'idle minute, leader': ofLeader,
    'idle minute, follower': ofFollower,
    'idle follower': { 'anonymous MiB': anonymous, 'kB of code': code },
  };
}

async function command(swarm: SwarmUnderTest): Promise<Rows> {
  return { 'node ls': await runCommand(swarm, 'node', 'ls') };
}

async function tasks(swarm: SwarmUnderTest): Promise<Rows> {
  const network = { Name: 'work', Driver: 'overlay' };
  await swarm.api(swarm.hosts[0] as string).call('POST', '/networks/create', network);
  await startTasks(swarm, TASKS, network.Name); // Pulls the image and compiles the code.
  return {
    'task start': await startTasks(swarm, TASKS),
    'task start on an overlay': await startTasks(swarm, TASKS, network.Name),
  };
}

async function writes(swarm: SwarmUnderTest): Promise<Rows> {
  const [leader = '', follower = ''] = swarm.hosts;
  for (const host of [leader, follower]) await write(swarm, { host, clients: 4, count: 1_500 });
  return {
    'write at the leader': await write(swarm, { host: leader, clients: 1, count: 500 }),
    'write at a follower': await write(swarm, { host: follower, clients: 1, count: 500 }),
    'write by 128 clients': await write(swarm, { host: leader, clients: 128, count: 3_000 }),
  };
}
