import { createHash } from 'node:crypto';
import type { Timer } from '../../../../common/async/clock.ts';
import { silentLogger } from '../../../../common/log/logger.ts';
import { privateKeyOf } from '../../../../common/system/crypto/ed25519.ts';
import { peerIdOf } from '../../../../common/system/crypto/gossip-identity.ts';
import type { SwarmIdentity } from '../../../../netdriver/base/types.ts';
import { Gossip } from '../../../../netdriver/gossip/gossip.ts';
import type { GossipTable } from '../../../../netdriver/gossip/types.ts';
import { GossipPeer } from '../../../../proto/gen/swarm/dispatcher.ts';
import { seededRandom } from '../../../support/seeded-random.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { SimNetwork } from './sim-network.ts';

/** Gossip nodes n0, n1, … on virtual time from a seed. */
export class SimCluster {
  readonly clock = new VirtualClock();
  readonly network: SimNetwork;
  readonly nodes = new Map<string, Gossip>();
  readonly #seed: number;
  #members: string[] = [];

  constructor(seed: number) {
    this.#seed = seed;
    this.network = new SimNetwork({ clock: this.clock, random: seededRandom(seed) });
  }

  /** `strangers` are members that are not started. */
  static async start(
    seed: number,
    size: number,
    strangers: readonly string[] = [],
  ): Promise<SimCluster> {
    const cluster = new SimCluster(seed);
    const nodeIds = Array.from({ length: size }, (_, i) => `n${i}`);
    cluster.#members = [...nodeIds, ...strangers];
    for (const nodeId of nodeIds) await cluster.boot(nodeId);
    return cluster;
  }

  /** The list that managers distribute. */
  get peers(): GossipPeer[] {
    return this.#members.map(peerOf);
  }

  /** Starts a node, or starts it again with nothing remembered, and its clock wrong by `aheadMs`. */
  async boot(nodeId: string, aheadMs = 0): Promise<Gossip> {
    const gossip = new Gossip({
      clock: {
        now: () => this.clock.now() + aheadMs,
        monotonic: () => this.clock.monotonic(),
        setTimer: (ms, callback) => this.#setTimer(nodeId, ms, callback),
      },
      random: seededRandom(this.#seed + this.nodes.size + this.clock.now()),
      logger: silentLogger,
      transport: () => this.network.transport(nodeId),
    });
    this.nodes.set(nodeId, gossip);
    await gossip.start(identityOf(nodeId));
    gossip.setPeers(this.peers);
    return gossip;
  }

  /** The node's own, which wait while it gets no processor time. */
  #setTimer(nodeId: string, ms: number, callback: () => void): Timer {
    let isCancelled = false;
    const run = () => {
      if (!isCancelled) callback();
    };
    const timer = this.clock.setTimer(ms, () => this.network.whenAwake(nodeId, run));
    return {
      cancel: () => {
        isCancelled = true;
        timer.cancel();
      },
    };
  }

  /** Ends a node without a word. */
  async crash(nodeId: string): Promise<void> {
    await this.node(nodeId).stop({ leave: false });
    this.nodes.delete(nodeId);
  }

  node(nodeId: string): Gossip {
    const gossip = this.nodes.get(nodeId);
    if (!gossip) throw new Error(`no node ${nodeId}`);
    return gossip;
  }

  /** `key=value@owner` of every row that `nodeId` shows. */
  view(nodeId: string, networkId: string, table: GossipTable = 'endpoints'): string[] {
    return this.node(nodeId)
      .rows(networkId, table)
      .map((row) => `${row.key}=${Buffer.from(row.value).toString()}@${row.owner}`)
      .sort();
  }

  agree(networkId: string, nodeIds: readonly string[] = [...this.nodes.keys()]): boolean {
    const views = nodeIds.map((nodeId) => this.view(nodeId, networkId).join());
    return views.every((view) => view === views[0]);
  }

  async stop(): Promise<void> {
    for (const gossip of this.nodes.values()) await gossip.stop({ leave: false });
  }
}

export function identityOf(nodeId: string): SwarmIdentity {
  return {
    nodeId,
    gossipKey: createHash('sha256').update(nodeId).digest(),
    gossipListen: '127.0.0.1:7946',
    advertiseAddr: '127.0.0.1',
    dataPathAddr: '127.0.0.1',
    dataPathPort: 4789,
  };
}

const known = new Map<string, GossipPeer>();

function peerOf(nodeId: string): GossipPeer {
  const before = known.get(nodeId);
  if (before) return before;
  const peerId = peerIdOf(privateKeyOf(identityOf(nodeId).gossipKey));
  const addr = '127.0.0.1:7946';
  const peer = GossipPeer.fromPartial({ nodeId, peerId, addr, dataPathAddr: '127.0.0.1' });
  known.set(nodeId, peer);
  return peer;
}
