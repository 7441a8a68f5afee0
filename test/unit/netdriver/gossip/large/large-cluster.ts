import { createHash } from 'node:crypto';
import { silentLogger } from '../../../../../common/log/logger.ts';
import { privateKeyOf } from '../../../../../common/system/crypto/ed25519.ts';
import { peerIdOf } from '../../../../../common/system/crypto/gossip-identity.ts';
import {
  CLUSTER_TOPIC,
  networkTopic,
  TOMBSTONE_GC_DELAY_MS,
} from '../../../../../netdriver/gossip/constants.ts';
import { Gossip } from '../../../../../netdriver/gossip/gossip.ts';
import { Keyring } from '../../../../../netdriver/gossip/tables/keyring.ts';
import { inPieces } from '../../../../../netdriver/gossip/tables/outbox.ts';
import { MemberLinks } from '../../../../../netdriver/gossip/transport/member-links.ts';
import { TlsTransport } from '../../../../../netdriver/gossip/transport/tls-transport.ts';
import type { TransportHandlers } from '../../../../../netdriver/gossip/transport/transport.ts';
import { GossipPeer } from '../../../../../proto/gen/swarm/dispatcher.ts';
import { seededRandom } from '../../../../support/seeded-random.ts';
import { identityOf } from '../sim-cluster.ts';
import { CalendarClock } from './calendar-clock.ts';
import { SimHost, type SimLan } from './sim-host.ts';

export const INGRESS = idOf('ingress');
const MANAGERS = 3;
/** The size of a load balancer's grant. */
const ENDPOINT = Buffer.alloc(180);

export interface SimNode {
  readonly nodeId: string;
  readonly gossip: Gossip;
  readonly host: SimHost;
  readonly transport: SeededTransport;
  /** The peers that it has marked down. */
  readonly down: Set<string>;
}

/** Lets a cluster start converged: what it publishes while `captured` is set goes there instead. */
class SeededTransport extends TlsTransport {
  handlers: TransportHandlers | undefined;
  captured: { topic: string; data: Buffer }[] | undefined;

  override start(handlers: TransportHandlers): Promise<void> {
    this.handlers = handlers;
    return super.start(handlers);
  }

  override publish(topic: string, data: Uint8Array): void {
    if (this.captured) this.captured.push({ topic, data: Buffer.from(data) });
    else super.publish(topic, data);
  }
}

/**
 * Nodes with all of the daemon's gossip code, gossipsub and the connection policy included, on virtual time.
 * Only the sockets are modelled (`SimHost`). Every node has one entry on the ingress network.
 */
export class LargeCluster {
  readonly clock = new CalendarClock();
  readonly lan: SimLan;
  readonly nodes: SimNode[] = [];
  /** How often any node has marked any other down. */
  verdicts = 0;
  #peers: readonly GossipPeer[] = [];

  private constructor(seed: number) {
    const random = seededRandom(seed);
    this.lan = { clock: this.clock, random, hosts: new Map(), lossRate: 0, handshakeMs: 10 };
  }

  /** The nodes have all entries, and are about to connect. */
  static async start(seed: number, size: number): Promise<LargeCluster> {
    const cluster = new LargeCluster(seed);
    const captured: NonNullable<SeededTransport['captured']> = [];
    for (let i = 0; i < size; i++) await cluster.#boot(cluster.#register());
    // Networks joined sooner after a start are announced once more at this time, by all nodes at once.
    await cluster.clock.advance(TOMBSTONE_GC_DELAY_MS);
    for (const node of cluster.nodes) {
      node.transport.captured = captured;
      attachToIngress(node);
    }
    await cluster.clock.advance(200);
    // Concatenated protobuf messages merge their lists.
    const messages = [CLUSTER_TOPIC, networkTopic(INGRESS)].flatMap((topic) => {
      const parts = captured.filter((each) => each.topic === topic).map(({ data }) => data);
      return [...inPieces(parts)].map((piece) => ({ topic, data: Buffer.concat(piece) }));
    });
    await withoutVerification(async () => {
      for (const { gossip, transport } of cluster.nodes) {
        transport.captured = undefined;
        gossip.setPeers(cluster.#peers);
        for (const { topic, data } of messages) transport.handlers?.message(topic, '', data);
        await cluster.clock.advance(0);
      }
    });
    return cluster;
  }

  /** A new node joins the swarm and the ingress network. */
  async join(): Promise<SimNode> {
    const node = await this.#boot(this.#register());
    for (const { gossip } of this.nodes) gossip.setPeers(this.#peers);
    attachToIngress(node);
    return node;
  }

  /** Its connections close, and new ones are refused. */
  async kill(node: SimNode): Promise<void> {
    this.nodes.splice(this.nodes.indexOf(node), 1);
    await node.gossip.stop({ leave: false });
  }

  /** Starts a killed node again, without its state. */
  async restart({ nodeId }: SimNode): Promise<SimNode> {
    const node = await this.#boot(this.#peers.find((peer) => peer.nodeId === nodeId) as GossipPeer);
    node.gossip.setPeers(this.#peers);
    attachToIngress(node);
    return node;
  }

  /** Returns the time until all other nodes agree that `node` is down, or that it is up. */
  untilSeen(node: SimNode, state: 'down' | 'up', limitMs: number): Promise<number> {
    const agrees = (other: SimNode) =>
      other.nodeId === node.nodeId || other.down.has(node.nodeId) === (state === 'down');
    return this.clock.until(() => this.nodes.every(agrees), limitMs);
  }

  /** Returns the time until the others of `nodes` have the entry `key`, which `owner` has just written. */
  async untilSpread(
    owner: SimNode,
    key: string,
    limitMs: number,
    nodes = this.nodes,
  ): Promise<number> {
    const waiting = new Set(nodes.filter((node) => node !== owner));
    const subscriptions = nodes.map((node) =>
      node.gossip.subscribe((_, changes) => {
        if (changes.some((change) => change.key === key && change.value)) waiting.delete(node);
      }),
    );
    const tookMs = await this.clock.until(() => waiting.size === 0, limitMs);
    for (const unsubscribe of subscriptions) unsubscribe();
    return tookMs;
  }

  async stop(): Promise<void> {
    await Promise.all(this.nodes.map(({ gossip }) => gossip.stop({ leave: false })));
  }

  #register(): GossipPeer {
    const index = this.#peers.length;
    const nodeId = idOf(`node ${index}`);
    const peerId = peerIdOf(privateKeyOf(identityOf(nodeId).gossipKey));
    const addr = `10.0.${index >> 8}.${index & 255}:7946`;
    const peer = GossipPeer.fromPartial({ nodeId, peerId, addr, isManager: index < MANAGERS });
    this.#peers = [...this.#peers, peer];
    return peer;
  }

  async #boot({ nodeId, peerId }: GossipPeer): Promise<SimNode> {
    const host = new SimHost(this.lan, peerId);
    const identity = identityOf(nodeId);
    const components = { clock: host, random: this.lan.random, logger: silentLogger };
    const transport = new SeededTransport(
      { ...components, links: new MemberLinks(), sockets: (init) => host.sockets(init) },
      { identity },
    );
    const gossip = new Gossip({ ...components, transport: () => transport });
    const node = { nodeId, gossip, host, transport, down: new Set<string>() };
    gossip.onMembers((other, alive) => {
      if (alive) return void node.down.delete(other);
      node.down.add(other);
      this.verdicts += 1;
    });
    await gossip.start(identity);
    this.nodes.push(node);
    return node;
  }
}

function attachToIngress({ gossip, nodeId }: SimNode): void {
  gossip.joinNetwork(INGRESS);
  gossip.put(INGRESS, 'peers', nodeId, ENDPOINT);
}

/** Seeding 1,000 nodes would otherwise verify two million signatures. */
async function withoutVerification(work: () => Promise<void>): Promise<void> {
  const { isSealed } = Keyring.prototype;
  Keyring.prototype.isSealed = () => true;
  try {
    await work();
  } finally {
    Keyring.prototype.isSealed = isSealed;
  }
}

/** As long as a real id. */
function idOf(name: string): string {
  return createHash('sha256').update(name).digest('hex').slice(0, 25);
}
