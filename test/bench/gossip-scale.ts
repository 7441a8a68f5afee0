/**
 * Gossip among 1,000 and 100 members, in one process on virtual time. Real: tables, signatures, anti-entropy,
 * the failure detector, gossipsub, request framing and the choice of connections. Modelled: TCP and TLS, as
 * streams with 1 ms of latency in which a loss is a retransmission delay. So bytes are payload, CPU excludes
 * syscalls and handshakes, and work takes no virtual time. The first entries are handed out unverified.
 * Run: node --import tsx test/bench/gossip-scale.ts [members…]
 */
import {
  INGRESS,
  LargeCluster,
  type SimNode,
} from '../unit/netdriver/gossip/large/large-cluster.ts';
import { type Figure, type Measured, median, print } from './support/report.ts';

const SIZES = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [1_000, 100];
const ROUNDS = 5;
const SETTLE_MS = 15_000;
/** One round of anti-entropy. It also covers gossipsub's offers of a message. */
const WINDOW_MS = 5_000;
const LIMIT_MS = 60_000;
const LOSS_RATES = [0.01, 0.05];
const LOSS_MS = 10_000;
/** The size of a task's entry. */
const ENDPOINT = Buffer.alloc(400);

const UNITS = { messages: 'sent', bytes: 'sent', handshakes: 'TLS', CPU: 'ms' } as const;
type Cost = Record<keyof typeof UNITS, number>;
const QUANTITIES = Object.keys(UNITS) as (keyof Cost)[];

const costOf = (each: (quantity: keyof Cost) => number): Cost =>
  Object.fromEntries(QUANTITIES.map((quantity) => [quantity, each(quantity)])) as Cost;

/** The figures of one cluster. Costs are means per node; those of an event exclude the cost at rest. */
class Run {
  readonly #cluster: LargeCluster;
  readonly #figures = new Map<string, Figure>();
  #restPerSecond = costOf(() => 0);

  constructor(cluster: LargeCluster) {
    this.#cluster = cluster;
  }

  async measure(): Promise<Figure[]> {
    const cluster = this.#cluster;
    await cluster.clock.advance(SETTLE_MS);
    await this.#rest();
    for (let round = 0; round < ROUNDS; round++) {
      const node = this.#worker(round);
      await this.#event('endpoint change', () => {
        node.gossip.put(INGRESS, 'endpoints', 'task', ENDPOINT);
        return cluster.untilSpread(node, 'task', LIMIT_MS);
      });
    }
    await this.#event('join', async () => {
      const node = await cluster.join();
      return cluster.untilSpread(node, node.nodeId, LIMIT_MS);
    });
    await this.#failures();
    for (const lossRate of LOSS_RATES) await this.#loss(lossRate);
    return [...this.#figures.values()];
  }

  async #rest(): Promise<void> {
    const { clock, nodes } = this.#cluster;
    const connections = nodes.map(({ host }) => host.open.size);
    this.#add('connections', 'median node', median(connections));
    this.#add('most connections', 'one node', Math.max(...connections));
    const windows: Cost[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      const cost = await this.#costOf(() => clock.advance(WINDOW_MS));
      windows.push(costOf((quantity) => (1_000 * cost[quantity]) / WINDOW_MS));
    }
    for (const cost of windows) this.#addCost('at rest, per second', cost);
    this.#restPerSecond = costOf((quantity) => median(windows.map((cost) => cost[quantity])));
  }

  async #failures(): Promise<void> {
    const cluster = this.#cluster;
    const [stalled, frozen, killed] = [this.#worker(5), this.#worker(6), this.#worker(7)];
    const before = cluster.verdicts;
    stalled.host.freeze();
    await cluster.clock.advance(1_200);
    stalled.host.thaw();
    await cluster.clock.advance(WINDOW_MS);
    this.#add('stall of 1.2 s: false verdicts', 'all nodes', cluster.verdicts - before);
    await this.#event('frozen node', () => {
      frozen.host.freeze();
      return cluster.untilSeen(frozen, 'down', LIMIT_MS);
    });
    await this.#event('thawed node', () => {
      frozen.host.thaw();
      return cluster.untilSeen(frozen, 'up', LIMIT_MS);
    });
    await this.#event('killed daemon', async () => {
      await cluster.kill(killed);
      return cluster.untilSeen(killed, 'down', LIMIT_MS);
    });
    await this.#event('restarted daemon', async () =>
      cluster.untilSeen(await cluster.restart(killed), 'up', LIMIT_MS),
    );
  }

  async #loss(lossRate: number): Promise<void> {
    const cluster = this.#cluster;
    const before = cluster.verdicts;
    cluster.lan.lossRate = lossRate;
    const { messages } = await this.#costOf(() => cluster.clock.advance(LOSS_MS));
    const what = `${100 * lossRate} % loss for ${LOSS_MS / 1_000} s`;
    this.#add(`${what}: messages`, 'sent per second', (1_000 * messages) / LOSS_MS);
    this.#add(`${what}: false verdicts`, 'all nodes', cluster.verdicts - before);
  }

  /** `cause` resolves with the time until all nodes knew. */
  async #event(what: string, cause: () => Promise<number>): Promise<void> {
    const { clock } = this.#cluster;
    const start = clock.monotonic();
    const cost = await this.#costOf(async () => {
      this.#add(`${what}: known to all`, 'ms', await cause());
      await clock.advance(WINDOW_MS);
    });
    const seconds = (clock.monotonic() - start) / 1_000;
    const extra = (quantity: keyof Cost) =>
      cost[quantity] - seconds * this.#restPerSecond[quantity];
    this.#addCost(
      what,
      costOf((quantity) => Math.max(0, extra(quantity))),
    );
  }

  async #costOf(work: () => Promise<void>): Promise<Cost> {
    const { lan, nodes } = this.#cluster;
    const total = costOf(() => 0);
    const before = process.cpuUsage();
    for (const { traffic } of lan.hosts.values()) Object.assign(traffic, total);
    await work();
    const { system, user } = process.cpuUsage(before);
    total.CPU = (system + user) / 1_000;
    for (const { traffic } of lan.hosts.values()) {
      total.messages += traffic.messages;
      total.bytes += traffic.bytes;
      total.handshakes += traffic.handshakes;
    }
    return costOf((quantity) => total[quantity] / nodes.length);
  }

  #worker(index: number): SimNode {
    return this.#cluster.nodes.at(-1 - index) as SimNode;
  }

  #addCost(what: string, cost: Cost): void {
    for (const each of QUANTITIES) this.#add(`${what}: ${each}`, UNITS[each], cost[each]);
  }

  #add(name: string, unit: string, value: number): void {
    console.error(`${this.#cluster.nodes.length} members, ${name}: ${value.toFixed(2)} ${unit}`);
    const samples = [...(this.#figures.get(name)?.samples ?? []), value];
    this.#figures.set(name, { what: name, unit, samples, better: 'lower' });
  }
}

const measured: Measured[] = [];
// The smallest first: the garbage of a large cluster would be collected at its expense.
for (const size of SIZES.toSorted((a, b) => a - b)) {
  const cluster = await LargeCluster.start(1, size);
  // gossipsub's caches and backoffs read the wall clock.
  Date.now = () => cluster.clock.now();
  measured.unshift({ name: `${size} members`, figures: await new Run(cluster).measure() });
  await cluster.stop();
}
print('Gossip per node, on virtual time', measured);
