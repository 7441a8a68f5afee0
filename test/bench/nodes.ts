/**
 * What a worker costs in a swarm of 50 real daemons and in one of 3, at rest and per change. A published
 * service puts every node on the ingress network. Both labs are up at once and are measured at rest in the
 * same windows, so that they share the machine's noise and its cold caches.
 * Run: node --import tsx test/bench/nodes.ts [nodes] [seconds per window]
 */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { alternate, together } from './support/alternate.ts';
import type { Api } from './support/api.ts';
import { image, LAB_NAME, Lab } from './support/lab.ts';
import { daemonPid } from './support/lab-swarm.ts';
import { cpuMs, memoryOf } from './support/processes.ts';
import { type Figure, median, print } from './support/report.ts';
import { runningTasks, serviceBody, timeUntil } from './support/swarm.ts';

const SIZES = [Number(process.argv[2] ?? 50), 3];
const WINDOW_MS = Number(process.argv[3] ?? 10) * 1_000;
const ROUNDS = 5;
/** Until start-up's garbage is collected, and most paths are measured. */
const SETTLE_MS = 60_000;
/** A change has spread by then, and gossipsub has stopped offering it. */
const CHANGE_MS = 4_000;
const TCP_ESTABLISHED = '01';

interface Usage {
  readonly cpuMs: number;
  readonly bytes: number;
  readonly packets: number;
}

/** One manager, which runs all tasks, and its workers, which are measured. */
class Swarm {
  readonly name: string;
  readonly #lab: Lab;
  readonly #apis: Map<string, Api>;
  readonly #manager: Api;
  readonly #workerPids: number[];
  readonly #restPerSecond: Usage[] = [];

  constructor(lab: Lab) {
    this.name = `${lab.hosts.length} nodes`;
    this.#lab = lab;
    this.#apis = lab.apis();
    this.#manager = this.#apis.get(lab.manager) as Api;
    this.#workerPids = lab.hosts.slice(1).map((host) => daemonPid(host, lab.name));
  }

  /** Through the API: starting `swarmctl` twice per host would take longer than the joins. */
  async form(): Promise<void> {
    const lab = this.#lab;
    const addresses = (host: string) => ({
      ListenAddr: '0.0.0.0:2377',
      AdvertiseAddr: lab.address(host),
    });
    await this.#manager.call('POST', '/swarm/init', addresses(lab.manager));
    const swarm = await this.#manager.call<{ JoinTokens: { Worker: string } }>('GET', '/swarm');
    const join = {
      JoinToken: swarm.JoinTokens.Worker,
      RemoteAddrs: [`${lab.address(lab.manager)}:2377`],
    };
    for (const host of lab.hosts.slice(1)) {
      await this.#apis.get(host)?.call('POST', '/swarm/join', { ...addresses(host), ...join });
    }
    await this.#publish(0);
    const isOnIngress = async (api: Api) =>
      (await api.call<{ Peers?: unknown[] }>('GET', '/networks/ingress')).Peers?.length ===
      lab.hosts.length;
    for (const [host, api] of this.#apis) {
      await timeUntil(`${host} sees all nodes on ingress`, () => isOnIngress(api), { pollMs: 500 });
    }
  }

  async rest(): Promise<Figure[]> {
    const { seconds, usage } = await this.#measure(() => sleep(WINDOW_MS));
    const rate = usageOf((quantity) => usage[quantity] / seconds);
    this.#restPerSecond.push(rate);
    const pids = this.#workerPids;
    return [
      { ...figure('at rest, CPU', '% of a core', rate.cpuMs / 10), target: 'ratio ≤ 1.5' },
      figure('at rest, sent', 'bytes/s', rate.bytes),
      figure('at rest, packets sent', '1/s', rate.packets),
      figure('connections', 'TCP', median(pids.map(connectionsOf))),
      figure('RSS', 'MiB', median(pids.map((pid) => memoryOf(pid).rss))),
    ];
  }

  /** The cost of one more published service with one task, above that at rest. */
  async change(index: number): Promise<Figure[]> {
    const { seconds, usage } = await this.#measure(async () => {
      await this.#publish(1 + index);
      await sleep(CHANGE_MS);
    });
    const rest = (quantity: keyof Usage) => median(this.#restPerSecond.map((r) => r[quantity]));
    const extra = usageOf((quantity) => usage[quantity] - seconds * rest(quantity));
    return [
      figure('per new service, CPU', 'ms', extra.cpuMs),
      figure('per new service, sent', 'bytes', extra.bytes),
    ];
  }

  close(): void {
    for (const api of this.#apis.values()) api.close();
  }

  /** The mean per worker: a median would hide periodic work that few workers do in any one window. */
  async #measure(work: () => Promise<void>): Promise<{ seconds: number; usage: Usage }> {
    const total = () => {
      const all = this.#workerPids.map((pid) => ({ cpuMs: cpuMs(pid), ...sentBy(pid) }));
      return usageOf((quantity) => all.reduce((sum, each) => sum + each[quantity], 0));
    };
    const [start, before] = [performance.now(), total()];
    await work();
    const [end, after] = [performance.now(), total()];
    const { length } = this.#workerPids;
    const usage = usageOf((quantity) => (after[quantity] - before[quantity]) / length);
    return { seconds: (end - start) / 1_000, usage };
  }

  async #publish(index: number): Promise<void> {
    const name = `web-${index}`;
    const request = { name, replicas: 1, command: ['sleep', '1d'], hostname: this.#lab.manager };
    await this.#manager.call('POST', '/services/create', {
      ...serviceBody(image('busybox'), request),
      EndpointSpec: { Ports: [{ TargetPort: 80, PublishedPort: 8000 + index }] },
    });
    const runs = async () => (await runningTasks(this.#manager, name)).length === 1;
    await timeUntil(`${name} runs`, runs, { pollMs: 100 });
  }
}

function usageOf(each: (quantity: keyof Usage) => number): Usage {
  return { cpuMs: each('cpuMs'), bytes: each('bytes'), packets: each('packets') };
}

function figure(what: string, unit: string, value: number): Figure {
  return { what, unit, samples: [value], better: 'lower' };
}

/** The transmit counters of the host's interface, headers included. */
function sentBy(pid: number): { bytes: number; packets: number } {
  const line = /eth0:(.*)/.exec(readFileSync(`/proc/${pid}/net/dev`, 'utf8'))?.[1] ?? '';
  const [bytes = Number.NaN, packets = Number.NaN] = line.trim().split(/\s+/).slice(8).map(Number);
  return { bytes, packets };
}

function connectionsOf(pid: number): number {
  const tables = ['tcp', 'tcp6'].map((name) => readFileSync(`/proc/${pid}/net/${name}`, 'utf8'));
  const sockets = tables.flatMap((table) => table.split('\n'));
  return sockets.filter((line) => line.trim().split(/\s+/)[3] === TCP_ESTABLISHED).length;
}

// With this deadline cluster.sh polls once a second, which leaves the CPUs to the starting daemons.
process.env['SWARM_LAB_DEADLINE'] ??= '600';
const labs: Lab[] = [];
const swarms: Swarm[] = [];
const down = async () => {
  for (const swarm of swarms) swarm.close();
  await Promise.all(labs.map((lab) => lab.down()));
};
for (const signal of ['SIGINT', 'SIGTERM']) {
  process.once(signal, () => void down().finally(() => process.exit(130)));
}
try {
  for (const size of SIZES) {
    labs.push(await Lab.up({ name: `${LAB_NAME}-${size}`, workers: size - 1, swarm: false }));
  }
  // Daemons of the same age have the same JIT and heap state.
  swarms.push(...labs.map((lab) => new Swarm(lab)));
  await Promise.all(swarms.map((swarm) => swarm.form()));
  console.log(`both swarms are up after ${Math.round(performance.now() / 1_000)} s`);
  await sleep(SETTLE_MS);
  const resting = swarms.map((swarm) => ({ name: swarm.name, round: () => swarm.rest() }));
  print('A worker at rest', await together(resting, ROUNDS));
  const changing = swarms.map((swarm) => ({ name: swarm.name, round: swarm.change.bind(swarm) }));
  print('A worker, per change', await alternate(changing, ROUNDS));
} finally {
  await down();
}
