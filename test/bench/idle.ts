/**
 * CPU and memory of the daemons at rest: three nodes that run a small service. All sides rest at the
 * same time, and share each window. Arguments: [managers] [seconds per window] [windows]
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Round, together } from './support/alternate.ts';
import { compare } from './support/compare.ts';
import { cpuMs, memoryOf } from './support/processes.ts';
import type { Figure } from './support/report.ts';
import { type SwarmUnderTest, startService } from './support/swarm.ts';

const MANAGERS = Number(process.argv[2] ?? 3);
/** Long enough to contain the periodic work, which a median of shorter windows would hide. */
const WINDOW_MS = Number(process.argv[3] ?? 30) * 1000;
const WINDOWS = Number(process.argv[4] ?? 5);
/** Lets the JIT compiler and the garbage collector finish with the start. */
const SETTLE_MS = 60_000;
const TARGETS: Readonly<Record<string, string>> = {
  'follower, CPU': '≤ 1.5 × Docker',
  'follower, RSS': '≤ 1.1 × Docker',
};

await compare({
  title: 'Three nodes at rest',
  managers: MANAGERS,
  rounds: WINDOWS,
  prepare,
  schedule: together,
});

async function prepare(swarm: SwarmUnderTest): Promise<Round> {
  const command = ['sleep', '1d'];
  await startService(swarm, { name: 'rest', replicas: swarm.hosts.length, command });
  return async (index) => {
    if (index === 0) await sleep(SETTLE_MS);
    const hosts = swarm.hosts.map((host, i) => window(roleOf(i), swarm.daemonPid(host)));
    return (await Promise.all(hosts)).flat();
  };
}

function roleOf(host: number): string {
  if (host === 0) return 'leader';
  return host < MANAGERS ? 'follower' : 'worker';
}

async function window(role: string, pid: number): Promise<Figure[]> {
  const [before, start] = [cpuMs(pid), performance.now()];
  await sleep(WINDOW_MS);
  const share = (100 * (cpuMs(pid) - before)) / (performance.now() - start);
  const { rss, anonymous } = memoryOf(pid);
  const figure = (name: string, unit: string, value: number): Figure => {
    const what = `${role}, ${name}`;
    return { what, unit, samples: [value], better: 'lower', target: TARGETS[what] };
  };
  return [
    figure('CPU', '% of a core', share),
    figure('RSS', 'MiB', rss),
    figure('anonymous memory', 'MiB', anonymous),
  ];
}
