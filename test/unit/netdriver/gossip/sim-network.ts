import type { Random } from '../../../../common/base/random.ts';
import type {
  GossipTransport,
  RequestProtocol,
  TransportHandlers,
} from '../../../../netdriver/gossip/transport/transport.ts';
import type { GossipPeer } from '../../../../proto/gen/swarm/dispatcher.ts';
import type { VirtualClock } from '../../../support/virtual-clock.ts';

/** Who gets processor time again first sees that its timers are late, and then reads what came. */
const READ_MS = 1;

const pairOf = (a: string, b: string) => [a, b].sort().join();

/** A network of gossip transports on virtual time, with partitions and lost messages. */
export class SimNetwork {
  readonly #clock: VirtualClock;
  readonly #random: Random;
  readonly #nodes = new Map<string, SimTransport>();
  readonly #islands = new Map<string, number>();
  readonly #unplugged = new Set<string>();
  readonly #stalledUntil = new Map<string, number>();
  readonly #blocked = new Set<string>();
  readonly #withoutPubsub = new Set<string>();
  /** Sent so far. */
  requests = 0;
  /** Of published messages; requests are reliable within a connection. */
  lossRate = 0;
  /** How much longer an exchange of rows takes than a probe. */
  syncMs = 0;

  constructor(components: { clock: VirtualClock; random: Random }) {
    this.#clock = components.clock;
    this.#random = components.random;
  }

  transport(nodeId: string): SimTransport {
    return new SimTransport(nodeId, this);
  }

  /** Nodes on different islands do not reach each other; everyone starts on 0. */
  moveTo(island: number, ...nodeIds: readonly string[]): void {
    const before = this.#pairs();
    for (const nodeId of nodeIds) this.#islands.set(nodeId, island);
    this.#tellChanges(before);
  }

  /** Pulls the cable of nodes: nothing arrives any more, and no connection says so. */
  unplug(...nodeIds: readonly string[]): void {
    for (const nodeId of nodeIds) this.#unplugged.add(nodeId);
  }

  plug(...nodeIds: readonly string[]): void {
    for (const nodeId of nodeIds) this.#unplugged.delete(nodeId);
  }

  /** A firewall drops everything between two nodes, or with `pubsubOnly` all but an existing request link. */
  block(a: string, b: string, { pubsubOnly = false } = {}): void {
    (pubsubOnly ? this.#withoutPubsub : this.#blocked).add(pairOf(a, b));
  }

  unblock(): void {
    this.#blocked.clear();
    this.#withoutPubsub.clear();
  }

  hasPubsub(a: string, b: string): boolean {
    return !this.#withoutPubsub.has(pairOf(a, b));
  }

  /** The process of a node gets no processor time for a while. */
  stall(nodeId: string, ms: number): void {
    this.#stalledUntil.set(nodeId, this.#clock.monotonic() + ms);
  }

  /** Runs `fn` at once, or `afterMs` after the node gets processor time again. */
  whenAwake(nodeId: string, fn: () => void, afterMs = 0): void {
    const wait = (this.#stalledUntil.get(nodeId) ?? 0) - this.#clock.monotonic();
    if (wait <= 0) fn();
    else this.#clock.setTimer(wait + afterMs, () => this.whenAwake(nodeId, fn, afterMs));
  }

  add(node: SimTransport): void {
    const before = this.#pairs();
    this.#nodes.set(node.nodeId, node);
    this.#tellChanges(before);
  }

  remove(node: SimTransport): void {
    const before = this.#pairs();
    this.#nodes.delete(node.nodeId);
    this.#tellChanges(before);
  }

  reaches(from: string, to: string): boolean {
    const same = (this.#islands.get(from) ?? 0) === (this.#islands.get(to) ?? 0);
    return same && this.#nodes.has(from) && this.#nodes.has(to);
  }

  publish(from: SimTransport, topic: string, data: Uint8Array): void {
    for (const node of this.#nodes.values()) {
      if (node === from || !this.#carries(from.nodeId, node.nodeId)) continue;
      if (!this.hasPubsub(from.nodeId, node.nodeId)) continue;
      if (!node.topics.has(topic) || this.#random.float() < this.lossRate) continue;
      const deliver = () => {
        if (this.#nodes.get(node.nodeId) === node) node.handlers?.message(topic, from.nodeId, data);
      };
      const travelMs = 1 + this.#random.float() * 40;
      this.#clock.setTimer(travelMs, () => this.whenAwake(node.nodeId, deliver, READ_MS));
    }
  }

  request(
    from: string,
    to: string,
    protocol: RequestProtocol,
    data: Uint8Array,
    signal: AbortSignal,
  ) {
    this.requests += 1;
    return new Promise<Uint8Array>((resolve, reject) => {
      signal.addEventListener('abort', () => reject(signal.reason), { once: true });
      if (!this.#nodes.has(to)) return reject(new Error('connection refused'));
      if (!this.#carries(from, to)) return; // no answer until the signal fires
      const back = (settle: () => void) => {
        if (this.#carries(to, from)) this.whenAwake(from, settle, READ_MS);
      };
      const deliver = () => {
        const answer = this.#nodes.get(to)?.handlers?.request(protocol, from, data);
        answer?.then(
          (bytes) => back(() => resolve(bytes)),
          (error) => back(() => reject(error)),
        );
      };
      const workMs = protocol === '/swarm/sync/1' ? this.syncMs : 0;
      const travelMs = 1 + this.#random.float() * 10 + workMs;
      this.#clock.setTimer(travelMs, () => this.whenAwake(to, deliver, READ_MS));
    });
  }

  #carries(from: string, to: string): boolean {
    if (this.#blocked.has(pairOf(from, to))) return false;
    return this.reaches(from, to) && !this.#unplugged.has(from) && !this.#unplugged.has(to);
  }

  #pairs(): Set<string> {
    const ids = [...this.#nodes.keys()];
    return new Set(
      ids.flatMap((a) => ids.filter((b) => this.reaches(a, b)).map((b) => `${a}>${b}`)),
    );
  }

  #tellChanges(before: Set<string>): void {
    const after = this.#pairs();
    for (const pair of [...before, ...after]) {
      const [from, to] = pair.split('>') as [string, string];
      if (from === to || before.has(pair) === after.has(pair)) continue;
      const handlers = this.#nodes.get(from)?.handlers;
      if (after.has(pair)) handlers?.connected(to);
      else handlers?.disconnected(to);
    }
  }
}

export class SimTransport implements GossipTransport {
  readonly nodeId: string;
  readonly topics = new Set<string>();
  handlers: TransportHandlers | undefined;
  readonly #network: SimNetwork;

  constructor(nodeId: string, network: SimNetwork) {
    this.nodeId = nodeId;
    this.#network = network;
  }

  async start(handlers: TransportHandlers): Promise<void> {
    this.handlers = handlers;
    this.#network.add(this);
  }

  async stop(): Promise<void> {
    this.#network.remove(this);
  }

  setPeers(_peers: readonly GossipPeer[]): void {}

  setNeighbours(_nodeIds: ReadonlySet<string>): void {}

  isConnected(nodeId: string): boolean {
    return this.#network.reaches(this.nodeId, nodeId);
  }

  hasPubsub(nodeId: string): boolean {
    return this.#network.hasPubsub(this.nodeId, nodeId);
  }

  tunnelTo(_nodeId: string): void {}

  disconnect(_nodeId: string): void {}

  subscribe(topic: string): void {
    this.topics.add(topic);
  }

  unsubscribe(topic: string): void {
    this.topics.delete(topic);
  }

  publish(topic: string, data: Uint8Array): void {
    this.#network.publish(this, topic, data);
  }

  request(nodeId: string, protocol: RequestProtocol, data: Uint8Array, signal: AbortSignal) {
    return this.#network.request(this.nodeId, nodeId, protocol, data, signal);
  }
}
