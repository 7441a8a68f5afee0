/**
 * `npm run check -- strain [--minutes 10] [--calls 1000] [--kills 5] [--load 20]`: a lab of three managers beside
 * busy loops, `load` of them per processor. For so many minutes no manager may stand for election; then the
 * leader is killed again and again while clients call the other managers, and none of their calls may
 * fail, or be carried out twice. Exit code 1 when anything did not hold.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { Api } from '../../bench/support/api.ts';
import { seededRandom } from '../../support/seeded-random.ts';
import { Callers } from './callers.ts';
import { Lab, noLab, script } from './lab.ts';
import { settled } from './managers.ts';

const CLIENTS = 6;
const LOOK_MS = 5_000;
// In seconds: beside so many others, a daemon needs minutes to start.
process.env['SWARM_LAB_DEADLINE'] ??= '600';

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '10' },
    calls: { type: 'string', default: '1000' },
    kills: { type: 'string', default: '5' },
    load: { type: 'string', default: '20' },
  },
});
const [minutes, calls, kills, load] = [values.minutes, values.calls, values.kills, values.load].map(
  Number,
) as [number, number, number, number];

if (noLab) {
  console.error(noLab);
  process.exitCode = 2;
} else await main();

async function main(): Promise<void> {
  let burners: ChildProcess[] = [];
  let apis: ReadonlyMap<string, Api> = new Map();
  try {
    const lab = await Lab.up({ managers: 3, workers: 0 });
    apis = lab.apis();
    await settled(apis);
    burners = burn(load * availableParallelism());
    console.log(`${burners.length} busy loops beside three managers`);
    await watchTerms(apis);
    await killLeaders(lab, apis);
  } finally {
    for (const burner of burners) burner.kill('SIGKILL');
    for (const api of apis.values()) api.close();
    await script('down');
  }
}

/** Each in a session of its own, since the kernel may share the processors between those first. */
function burn(count: number): ChildProcess[] {
  const options = { detached: true, stdio: 'ignore' } as const;
  return Array.from({ length: count }, () => spawn('sh', ['-c', 'while :; do :; done'], options));
}

async function watchTerms(apis: ReadonlyMap<string, Api>): Promise<void> {
  const before = await terms(apis);
  const end = performance.now() + minutes * 60_000;
  let after = before;
  while (performance.now() < end && after === before) {
    await sleep(Math.min(LOOK_MS, end - performance.now()));
    after = await terms(apis);
  }
  verdict(after === before, `no election in ${minutes} minutes (terms: ${before}, then ${after})`);
}

/** The Raft term of each manager. */
async function terms(apis: ReadonlyMap<string, Api>): Promise<string> {
  const texts = await Promise.all(
    Array.from(apis.values(), (api) => api.call<string>('GET', '/metrics')),
  );
  return texts.map((text) => /^swarm_raft_term (\d+)/m.exec(text)?.[1]).join(' ');
}

async function killLeaders(lab: Lab, apis: ReadonlyMap<string, Api>): Promise<void> {
  const callers = new Callers({ apis, random: seededRandom(1) });
  callers.start(CLIENTS);
  for (let i = 1; i <= kills; i++) {
    const leader = await settled(apis);
    await callers.spare(lab.hosts.filter((host) => host !== leader));
    await lab.verb('kill', leader);
    while (callers.calls < (calls * i) / kills) await sleep(50);
    console.log(`${leader} killed: ${callers.calls} calls, ${callers.failures.length} failed`);
    await lab.verb('restart', leader);
  }
  await callers.stop();
  await settled(apis);
  const differences = await Promise.all(lab.hosts.map((host) => callers.differences(host)));
  const { failures, slowestMs } = callers;
  const slowest = `the slowest took ${(slowestMs / 1_000).toFixed(1)} s`;
  verdict(failures.length === 0, `${callers.calls} calls, none failed; ${slowest}`, failures);
  verdict(differences.flat().length === 0, 'nothing lost or done twice', differences.flat());
}

function verdict(holds: boolean, what: string, details: readonly string[] = []): void {
  console.log(`${holds ? 'holds' : 'DOES NOT HOLD'}: ${what}`);
  for (const detail of details.slice(0, 20)) console.log(`  ${detail}`);
  if (!holds) process.exitCode = 1;
}
