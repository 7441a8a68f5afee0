/**
 * What the daemons cost while nothing happens: three nodes that run a small service.
 * Run: node --import tsx test/bench/idle.ts [managers] [seconds]
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { compare } from './support/compare.ts';
import { cpuMs, familyOf, memoryOf } from './support/processes.ts';
import type { Figure } from './support/report.ts';
import { type SwarmUnderTest, startService } from './support/swarm.ts';

const MANAGERS = Number(process.argv[2] ?? 3);
const MEASURE_MS = Number(process.argv[3] ?? 20) * 1000;
/** Until nothing is left of the start: code is compiled, and garbage is collected. */
const REST_MS = 60_000;

await compare({ title: 'Three nodes at rest', managers: MANAGERS, measure });

async function measure(swarm: SwarmUnderTest): Promise<Figure[]> {
  const command = ['sleep', '1d'];
  await startService(swarm, { name: 'rest', replicas: swarm.hosts.length, command });
  await sleep(REST_MS);
  const pids = swarm.hosts.map((host) => swarm.daemonPid(host));
  const before = pids.map(cpuMs);
  const start = performance.now();
  await sleep(MEASURE_MS);
  const lasted = performance.now() - start;
  const shares = pids.map((pid, i) => (100 * (cpuMs(pid) - before[i]!)) / lasted);
  return pids.flatMap((pid, i) => {
    const role = i === 0 ? 'leader' : i < MANAGERS ? `follower ${i}` : `worker ${i + 1 - MANAGERS}`;
    const { rss, pss } = memoryOf(pid);
    const children = familyOf(pid).filter((each) => each !== pid);
    const childrenPss = children.reduce((sum, child) => sum + memoryOf(child).pss, 0);
    const figure = (what: string, unit: string, value: number): Figure => {
      return { what: `${role}, ${what}`, unit, samples: [value], better: 'lower' };
    };
    return [
      figure('CPU', '% of a core', shares[i]!),
      figure('RSS', 'MiB', rss),
      figure('PSS', 'MiB', pss),
      figure('its containerd, PSS', 'MiB', childrenPss),
    ];
  });
}
