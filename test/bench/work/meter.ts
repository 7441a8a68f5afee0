import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { json } from 'node:stream/consumers';
import { cpuMs } from '../support/processes.ts';
import type { SwarmUnderTest } from '../support/swarm.ts';
import { KernelCounters, wakeUps } from './kernel-counters.ts';

/** Amounts of work by name. The calls of one RPC method are named `RPC Service/Method`. */
export type Counts = Record<string, number>;

interface ProbeReport {
  readonly allocatedBytes: number;
  readonly rpcs: Counts;
  readonly scripts: Counts;
}

/** A lab's hosts must run this instead of swarmd to be measured. */
export const PROBED_DAEMON = join(import.meta.dirname, 'probed-swarmd.sh');
const PROBE = join(import.meta.dirname, 'probe.cjs');

/** The work of these hosts' daemons during `action`, divided by `units`. */
export async function workOf(
  swarm: SwarmUnderTest,
  { hosts = swarm.hosts, units }: { hosts?: readonly string[]; units: number },
  action: () => Promise<unknown>,
): Promise<Counts> {
  const pids = hosts.map((host) => swarm.daemonPid(host));
  const counters = pids.map((pid) => new KernelCounters(pid));
  const probed = () => Promise.all(hosts.map(async (host) => countsOf(await ask(swarm, host))));
  const kernel = () => [
    ...counters.map((each) => each.read()),
    ...pids.map((pid) => ({ 'wake-ups': wakeUps(pid), 'CPU ms': cpuMs(pid) })),
  ];
  try {
    // The costlier a reading is, the further outside the window it is taken.
    const before = sum([await raftLog(swarm), ...(await probed()), ...kernel()]);
    await action();
    const after = sum([...kernel(), ...(await probed()), await raftLog(swarm)]);
    const changes = Object.entries(after).map(([name, count]) => {
      return [name, (count - (before[name] ?? 0)) / units] as const;
    });
    return Object.fromEntries(changes.filter(([name, count]) => count || !name.startsWith('RPC ')));
  } finally {
    for (const each of counters) each.close();
  }
}

/** The length of each script that a daemon has loaded. It runs slower afterwards, so ask last. */
export async function loadedScripts(swarm: SwarmUnderTest, host: string): Promise<Counts> {
  return (await ask(swarm, host, 's')).scripts;
}

/** The work of a Node.js command's own process. It runs once with the probe, and once without. */
export async function workOfCommand(command: readonly string[]): Promise<Counts> {
  const directory = mkdtempSync(join(tmpdir(), 'swarm-work-'));
  const file = join(directory, 'report');
  try {
    await counted(command, { NODE_OPTIONS: `--require ${PROBE}`, SWARM_PROBE_FILE: file });
    const { allocatedBytes, scripts }: ProbeReport = JSON.parse(readFileSync(file, 'utf8'));
    const { 'programs started': _, ...kernel } = await counted(command, {});
    return { ...kernel, 'kB allocated': allocatedBytes / 1e3, 'kB of code': total(scripts) / 1e3 };
  } finally {
    rmSync(directory, { recursive: true });
  }
}

export function total(counts: Counts): number {
  return Object.values(counts).reduce((all, each) => all + each, 0);
}

/** A shell holds the command back until the counters are attached. */
async function counted(command: readonly string[], env: NodeJS.ProcessEnv): Promise<Counts> {
  const child = spawn('sh', ['-c', 'echo; read _; exec "$@" >/dev/null', 'sh', ...command], {
    env: { ...process.env, ...env },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  await once(child.stdout, 'data');
  const counters = new KernelCounters(child.pid as number);
  try {
    child.stdin.end('\n');
    const [code] = await once(child, 'exit');
    if (code !== 0) throw new Error(`${command.join(' ')}: exit code ${code}`);
    return counters.read();
  } finally {
    counters.close();
  }
}

function ask(swarm: SwarmUnderTest, host: string, what = 'c'): Promise<ProbeReport> {
  const socket = connect(join(dirname(swarm.api(host).socketPath), 'probe.sock'));
  socket.write(what);
  return json(socket) as Promise<ProbeReport>;
}

function countsOf({ allocatedBytes, rpcs }: ProbeReport): Counts {
  const methods = Object.entries(rpcs).map(([method, calls]) => [`RPC ${method}`, calls]);
  return {
    'kB allocated': allocatedBytes / 1e3,
    RPCs: total(rpcs),
    ...Object.fromEntries(methods),
  };
}

/** The log's size is right only while no snapshot truncates it: the first 10,000 entries. */
async function raftLog(swarm: SwarmUnderTest): Promise<Counts> {
  const text = await swarm.api(swarm.hosts[0] as string).call<string>('GET', '/metrics');
  const gauge = (name: string) => Number(new RegExp(`^${name} (\\S+)`, 'm').exec(text)?.[1]);
  return {
    'Raft entries': gauge('swarm_raft_last_index'),
    'Raft bytes': gauge('swarm_raft_log_bytes'),
  };
}

function sum(parts: readonly Counts[]): Counts {
  const all: Counts = {};
  for (const [name, count] of parts.flatMap(Object.entries)) all[name] = (all[name] ?? 0) + count;
  return all;
}
