import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { LAB_NAME, type Lab } from '../support/lab.ts';
import { cpuMs } from '../support/processes.ts';
import { nodeOf, OURS } from '../support/programs.ts';
import type { AgentCounts, AgentProcessInit } from './agent-process.ts';

const PROCESSES = 2;
/** Reserved for benchmarks (RFC 2544). The lab's switch, the managers' default gateway, owns all of it. */
const SUBNET = '198.18.0.0/16';
const SOURCE = fileURLToPath(new URL('./agent-process.ts', import.meta.url));
const BUNDLE = fileURLToPath(new URL('../../../dist/bench/agent-process.mjs', import.meta.url));

// grpc-js would parse this bundle of public roots for each join.
delete process.env['GRPC_DEFAULT_SSL_ROOTS_FILE_PATH'];

/**
 * The worker nodes, in the network namespace of the lab's switch. Nothing listens on their gossip ports:
 * the managers' dials are refused, so gossip reports every worker dead and only heartbeats keep it up.
 */
export class Fleet {
  readonly #size: number;
  readonly #stateDir: string;
  readonly #processes: readonly ChildProcess[];

  private constructor(size: number, stateDir: string, processes: readonly ChildProcess[]) {
    this.#size = size;
    this.#stateDir = stateDir;
    this.#processes = processes;
  }

  /** Starts the processes; no node joins yet. */
  static async start(lab: Lab, size: number): Promise<Fleet> {
    await assignAddresses(lab, size);
    const target = { platform: 'node', format: 'esm', packages: 'external' } as const;
    await build({ ...target, entryPoints: [SOURCE], outfile: BUNDLE, bundle: true });
    // In memory, or the agents' writes would delay the managers' fsyncs.
    const stateDir = await mkdtemp('/dev/shm/swarm-scale-');
    const heap = ['--max-old-space-size=8192', '--max-semi-space-size=64'];
    const command = [`--net=/run/netns/${LAB_NAME}-lab-net`, nodeOf(OURS), ...heap];
    const processes = Array.from({ length: PROCESSES }, () =>
      // Only a session leader can raise its priority under autogroup scheduling.
      spawn('nsenter', [...command, BUNDLE], {
        detached: true,
        stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      }),
    );
    await Promise.all(processes.map(nextMessage));
    return new Fleet(size, stateDir, processes);
  }

  join(token: string, remotes: readonly string[]): void {
    const all = Array.from({ length: this.#size }, (_, i) => ({
      hostname: `node-${i + 1}`,
      address: addressOf(i),
    }));
    for (const [index, child] of this.#processes.entries()) {
      const nodes = all.filter((_, i) => i % PROCESSES === index);
      child.send({ token, remotes, stateDir: this.#stateDir, nodes } satisfies AgentProcessInit);
    }
  }

  /** `peers` is the length of a complete peer list. */
  async counts(peers: number): Promise<AgentCounts> {
    const replies = this.#processes.map((child) => {
      child.send(peers);
      return nextMessage(child) as Promise<AgentCounts>;
    });
    const all = await Promise.all(replies);
    const sum = (key: keyof AgentCounts) => all.reduce((total, each) => total + each[key], 0);
    return {
      connected: sum('connected'),
      sessions: sum('sessions'),
      informed: sum('informed'),
      started: sum('started'),
      stopped: sum('stopped'),
    };
  }

  get cpuMs(): number {
    return this.#processes.reduce((total, { pid = 0 }) => total + cpuMs(pid), 0);
  }

  async stop(): Promise<void> {
    const running = this.#processes.filter((child) => child.kill('SIGKILL'));
    await Promise.all(running.map((child) => once(child, 'exit')));
    await rm(this.#stateDir, { recursive: true, force: true });
  }
}

function addressOf(node: number): string {
  return `198.18.${Math.floor(node / 250)}.${(node % 250) + 1}`;
}

/** Connections come from as many source addresses as there are nodes: managers rate-limit joins by address. */
async function assignAddresses(lab: Lab, size: number): Promise<void> {
  await lab.verb('client', 'ip', 'route', 'add', 'local', SUBNET, 'dev', 'lo');
  // With `offset` instead of a map, nft leaves the address in host byte order.
  const map = Array.from({ length: size }, (_, i) => `${i} : ${addressOf(i)}`);
  const rules = `table ip scale { chain out { type nat hook postrouting priority srcnat;
    tcp dport 2377 fib saddr type local snat to numgen inc mod ${size} map { ${map.join(', ')} }; }; }`;
  await lab.verb('client', 'nft', rules);
}

function nextMessage(child: ChildProcess): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const fail = () => reject(new Error('an agent process has exited'));
    child.once('exit', fail).once('message', (message) => {
      child.off('exit', fail);
      resolve(message);
    });
  });
}
