import type { Pacing } from '../../common/async/time-slices.ts';
import { errorMessage } from '../../common/base/errors.ts';
import { type Random, randomInt, shuffled } from '../../common/base/random.ts';
import type { Logger } from '../../common/log/logger.ts';
import { parseIpPort } from '../../common/net/ip-port.ts';
import type { GossipPeer } from '../../proto/gen/swarm/dispatcher.ts';
import { ClusterGossip, GossipRows, SyncRequest } from '../../proto/gen/swarm/gossip.ts';
import { RateLimitedLog } from '../base/rate-limited-log.ts';
import type { SwarmIdentity } from '../base/types.ts';
import { blockedPairWarnings } from './blocked-pairs.ts';
import {
  CLUSTER_TOPIC,
  EXPEDITE_GAP_MS,
  MESSAGE_BYTES_MAX,
  networkTopic,
  REAP_INTERVAL_MS,
  SYNC_INTERVAL_MS,
} from './constants.ts';
import { type Effect, FailureDetector } from './liveness/failure-detector.ts';
import { Prober } from './liveness/prober.ts';
import { neighboursOf, rankPeers } from './neighbours.ts';
import { PeerLiveness } from './peer-liveness.ts';
import { AntiEntropy } from './sync/anti-entropy.ts';
import { FirstSyncs } from './sync/first-syncs.ts';
import { IndirectPeers } from './sync/indirect-peers.ts';
import { SyncRelay } from './sync/sync-relay.ts';
import { sealEntry } from './tables/entry.ts';
import { Intake } from './tables/intake.ts';
import { Keyring } from './tables/keyring.ts';
import {
  type Announcement,
  NetworkMembership,
  sealAnnouncement,
} from './tables/network-membership.ts';
import { Outbox } from './tables/outbox.ts';
import { type Changes, Tables } from './tables/tables.ts';
import { TombstoneGc } from './tables/tombstone-gc.ts';
import { Ticker } from './ticker.ts';
import { Requests } from './transport/requests.ts';
import type { GossipTransport, RequestProtocol } from './transport/transport.ts';
import type { DataPathCheck, GossipChange, GossipMember, GossipTable } from './types.ts';
import { usablePeers } from './usable-peers.ts';

/** Peers that are asked for their rows when a network is joined. */
const SYNC_ON_JOIN = 3;

export interface GossipComponents extends Pacing {
  readonly random: Random;
  readonly logger: Logger;
  /** Makes the transport of one membership in a swarm. */
  readonly transport: (identity: SwarmIdentity) => GossipTransport;
}

/** What a session tells its owner. */
export interface SessionEvents {
  rows(networkId: string, changes: readonly GossipChange[]): void;
  liveness(nodeId: string, alive: boolean): void;
}

/**
 * This node among its peers, for as long as it is a member of one swarm: moves bytes and time between
 * the transport and the state machines (`Tables`, `FailureDetector`, `NetworkMembership`), which decide.
 *
 * Any of the others may be hostile. What a node says counts for itself alone, and only with its
 * signature; what it sends can neither throw here nor cost more than its allowance.
 */
export class GossipSession {
  readonly identity: SwarmIdentity;
  readonly tables: Tables;
  readonly detector: FailureDetector;
  readonly firstSyncs = new FirstSyncs();
  readonly #components: GossipComponents;
  readonly #events: SessionEvents;
  readonly #transport: GossipTransport;
  readonly #keyring: Keyring;
  readonly #membership = new NetworkMembership();
  readonly #tombstoneGc: TombstoneGc;
  readonly #ticker: Ticker;
  readonly #outbox = new Outbox({ added: () => this.#ticker.soon() });
  readonly #rejections: RateLimitedLog;
  readonly #requests: Requests;
  readonly #intake: Intake;
  readonly #antiEntropy: AntiEntropy;
  readonly #prober: Prober;
  readonly #relay: SyncRelay;
  readonly #indirect: IndirectPeers;
  readonly #liveness: PeerLiveness;
  /** By node id, this node included. */
  #peers: ReadonlyMap<string, GossipPeer> = new Map();
  /** The other nodes, in the order in which they become neighbours. */
  #ranked: readonly string[] = [];
  /** The membership revision that the neighbours were chosen for; undefined after a change of liveness. */
  #neighboursRevision: number | undefined;
  #nextExpediteAt = 0;
  #nextSyncAt: number;
  #nextReapAt: number;
  #leaving = false;

  constructor(
    components: GossipComponents,
    init: { identity: SwarmIdentity; events: SessionEvents; hasDataPath: DataPathCheck },
  ) {
    const { clock, random } = components;
    const { identity, events, hasDataPath } = init;
    const selfId = identity.nodeId;
    const now = clock.monotonic();
    this.#components = components;
    this.#events = events;
    this.identity = identity;
    this.#transport = components.transport(identity);
    const keyring = new Keyring(identity);
    const membership = this.#membership;
    const tables = new Tables(
      { membership, seal: (row) => sealEntry(keyring, row) },
      { selfId, startTime: clock.now() },
    );
    const detector = new FailureDetector({ random }, { selfId });
    const requests = new Requests({ clock, transport: this.#transport });
    const rejections = new RateLimitedLog(components, 'nodeId');
    const { firstSyncs } = this;
    const shared = { ...components, membership, rejections, firstSyncs, keyring, requests, tables };
    const intake = new Intake(shared, {
      selfId,
      events: {
        changed: (changes) => this.#announce(changes),
        corrected: (row) => this.#outbox.addRows([row]),
        misquoted: ({ version }) => {
          tables.witnessOwn(version);
          this.#announceMembership();
        },
      },
    });
    const relay = new SyncRelay({ ...shared, detector, intake });
    const probing = { ...shared, detector, hasDataPath, relay, transport: this.#transport };
    const prober = new Prober(probing, (effects) => this.#perform(effects));
    const antiEntropy = new AntiEntropy({ ...probing, intake, prober });
    const peerParts = { ...probing, antiEntropy };
    this.#relay = relay;
    this.#antiEntropy = antiEntropy;
    this.#indirect = new IndirectPeers(peerParts, { selfId });
    this.#liveness = new PeerLiveness(peerParts, (nodeId, alive) => {
      this.#announce(tables.setHidden(nodeId, !alive));
      this.#neighboursRevision = undefined;
      events.liveness(nodeId, alive);
    });
    this.#prober = prober;
    this.#ticker = new Ticker(components, {
      act: (restedMs) => this.#tick(restedMs),
      restMs: () => (this.#outbox.isEmpty ? detector.restMs : 0),
    });
    this.#rejections = rejections;
    this.#tombstoneGc = new TombstoneGc(now);
    this.#intake = intake;
    this.#keyring = keyring;
    this.#requests = requests;
    this.tables = tables;
    this.detector = detector;
    this.#nextSyncAt = now + random.float() * SYNC_INTERVAL_MS;
    this.#nextReapAt = now + REAP_INTERVAL_MS;
  }

  async start(): Promise<void> {
    await this.#transport.start({
      message: (topic, from, data) => this.#onMessage(topic, from, data),
      request: (protocol, from, data) => this.#onRequest(protocol, from, data),
      connected: (nodeId) => {
        this.#heard(nodeId);
        if (this.detector.isNeighbour(nodeId)) this.#antiEntropy.syncWith(nodeId);
      },
      disconnected: (nodeId) => {
        // Connections to other peers are closed when idle.
        if (this.detector.isNeighbour(nodeId)) this.#suspect(nodeId);
      },
    });
    this.#transport.subscribe(CLUSTER_TOPIC);
    this.#ticker.start();
  }

  async stop(options: { leave: boolean }): Promise<void> {
    this.#ticker.stop();
    if (options.leave) {
      this.#leaving = true;
      for (const networkId of this.tables.joined()) this.#forget(networkId);
      const direct = this.#ranked.filter(
        (nodeId) => this.#transport.isConnected(nodeId) && !this.detector.relayOf(nodeId),
      );
      await this.#antiEntropy.sayGoodbye(this.#state(), direct);
    }
    this.#liveness.stop();
    this.firstSyncs.stop();
    this.#intake.stop();
    this.#requests.stop();
    await this.#transport.stop();
  }

  setPeers(peers: readonly GossipPeer[], { isRemembered = false } = {}): void {
    const { nodeId: selfId } = this.identity;
    const usable = usablePeers(peers, this.#peers, (nodeId, reason) =>
      this.#rejections.add(nodeId, reason),
    );
    const others = usable.filter((peer) => peer.nodeId !== selfId);
    const otherIds = others.map((peer) => peer.nodeId);
    const ids = new Set([selfId, ...otherIds]);
    this.#peers = new Map(usable.map((peer) => [peer.nodeId, peer]));
    this.#ranked = rankPeers(selfId, otherIds);
    const { clock } = this.#components;
    if (!isRemembered) this.firstSyncs.peersKnown(others.length, clock.monotonic());
    const managers = others.filter((peer) => peer.isManager).map((peer) => peer.nodeId);
    this.detector.setMembers([...ids], managers);
    const perPeer = [this.#antiEntropy, this.#intake, this.#prober, this.#relay, this.#indirect];
    for (const part of [...perPeer, this.#rejections]) part.keep(ids);
    for (const nodeId of this.#keyring.setPeers(others)) {
      this.#membership.forget(nodeId);
      this.#announce(this.tables.forget(nodeId));
    }
    this.#transport.setPeers(others);
    this.#chooseNeighbours();
  }

  join(networkId: string): void {
    if (!this.tables.join(networkId)) return;
    const now = this.#components.clock.monotonic();
    this.#tombstoneGc.join(networkId, this.tables.nextVersion(), now);
    this.firstSyncs.joined(networkId, now);
    this.#transport.subscribe(networkTopic(networkId));
    this.#announceMembership();
    this.#chooseNeighbours();
    void this.#fetch(networkId);
  }

  /** Gets the rows of a network that was joined. */
  async #fetch(networkId: string): Promise<void> {
    const { detector } = this;
    // In a large cluster the network's neighbours were chosen just now, and the request dials them.
    const reachable = detector.isFullMesh ? new Set(this.#reachable()) : detector.neighbours;
    const peers = this.#membership
      .of(networkId)
      .filter((id) => reachable.has(id) && detector.isAlive(id));
    await this.#antiEntropy.fetch(networkId, peers);
    const candidates = peers.length > 0 ? peers : [...detector.neighbours];
    for (const nodeId of shuffled(this.#components.random, candidates).slice(0, SYNC_ON_JOIN)) {
      this.#antiEntropy.syncWith(nodeId);
    }
  }

  leave(networkId: string): void {
    if (!this.tables.has(networkId)) return;
    this.#forget(networkId);
    this.#announceMembership();
    this.#flush();
    this.#transport.unsubscribe(networkTopic(networkId));
  }

  put(networkId: string, table: GossipTable, key: string, value: Uint8Array): void {
    this.#outbox.addRows([this.tables.put(networkId, table, key, value)]);
    this.#events.rows(networkId, [{ table, key, owner: this.identity.nodeId, value }]);
  }

  expedite(): void {
    const now = this.#components.clock.monotonic();
    if (this.#outbox.isEmpty || now < this.#nextExpediteAt) return;
    this.#nextExpediteAt = now + EXPEDITE_GAP_MS;
    this.#flush();
  }

  remove(networkId: string, table: GossipTable, key: string): void {
    const row = this.tables.remove(networkId, table, key);
    if (!row) return;
    this.#tombstoneGc.noteDeletion(networkId, this.#components.clock.monotonic());
    this.#outbox.addRows([row]);
    this.#events.rows(networkId, [{ table, key, owner: row.owner, value: undefined }]);
  }

  members(): GossipMember[] {
    return this.#liveness.members();
  }

  warnings(): string[] {
    const live = [...this.#peers.values()].filter(({ nodeId }) => this.detector.isAlive(nodeId));
    return blockedPairWarnings(this.identity.nodeId, live, this.#membership.all);
  }

  /** The living nodes that have the network. */
  networkPeers(networkId: string): { nodeId: string; ip: string }[] {
    const self = this.tables.has(networkId)
      ? [{ nodeId: this.identity.nodeId, ip: this.identity.advertiseAddr }]
      : [];
    const others = this.#membership
      .of(networkId)
      .filter((nodeId) => nodeId !== this.identity.nodeId && this.detector.isAlive(nodeId))
      .map((nodeId) => ({
        nodeId,
        ip: parseIpPort(this.#peers.get(nodeId)?.addr ?? '')?.ip ?? '',
      }));
    return [...self, ...others];
  }

  #forget(networkId: string): void {
    this.tables.leave(networkId);
    this.#tombstoneGc.leave(networkId);
  }

  #reachable(): string[] {
    const { detector } = this;
    return [...detector.neighbours].filter(
      (nodeId) => detector.relayOf(nodeId) || this.#transport.isConnected(nodeId),
    );
  }

  #chooseNeighbours(): void {
    const neighbours = neighboursOf(this.#ranked, {
      networks: this.tables.joined(),
      networksOf: (nodeId) => this.#membership.get(nodeId)?.networks.keys() ?? [],
      isAlive: (nodeId) => this.detector.isAlive(nodeId),
    });
    this.#neighboursRevision = this.#membership.revision;
    this.detector.setNeighbours(neighbours);
    this.#transport.setNeighbours(neighbours);
  }

  #flush(): void {
    this.#outbox.flush((publication) => {
      this.#transport.publish(publication.topic, publication.data);
      this.#indirect.push(publication);
    });
  }

  #tick(restedMs: number): void {
    const now = this.#components.clock.monotonic();
    if (this.#neighboursRevision !== this.#membership.revision) this.#chooseNeighbours();
    this.#perform(this.detector.tick(now, restedMs));
    this.#flush();
    this.firstSyncs.tick(now);
    if (now >= this.#nextSyncAt) {
      this.#nextSyncAt = now + SYNC_INTERVAL_MS;
      const peers = this.#reachable();
      const peer = peers[randomInt(this.#components.random, 0, peers.length - 1)];
      if (peer) this.#antiEntropy.syncWith(peer);
    }
    if (now >= this.#nextReapAt) {
      this.#nextReapAt = now + REAP_INTERVAL_MS;
      this.#reap(now);
      if (this.#indirect.review()) this.#announceMembership();
    }
  }

  /** Has everybody forget this node's deletions when their time has come. */
  #reap(now: number): void {
    for (const networkId of this.#tombstoneGc.due(now)) {
      const since = this.tables.nextVersion();
      this.#outbox.addRows(this.tables.renew(networkId));
      this.#tombstoneGc.renewed(networkId, since, now);
    }
    if (!this.#tombstoneGc.advance(now)) return;
    this.#announceMembership();
    this.tables.dropVoid(this.identity.nodeId);
  }

  #perform(effects: readonly Effect[]): void {
    for (const effect of effects) {
      if (effect.type === 'unreachable') this.#outbox.addUnreachable(effect.nodeId);
      else if (effect.type === 'changed') this.#liveness.changed(effect.nodeId, effect.alive);
      else if (effect.type === 'relayed') this.#liveness.relayed(effect.nodeId);
      else if (effect.type === 'ping') void this.#prober.ping(effect.seq, effect.target);
      else void this.#prober.pingThrough(effect.target, effect.helpers);
    }
  }

  /** A node that was silent is heard of again: only its answer to a probe shows that it lives. */
  #heard(nodeId: string): void {
    if (!this.detector.isAlive(nodeId)) this.#suspect(nodeId);
  }

  #suspect(nodeId: string): void {
    this.detector.hint(nodeId);
    this.#ticker.soon();
  }

  #onMessage(topic: string, from: string, data: Uint8Array): void {
    if (this.detector.isNeighbour(from)) this.#heard(from);
    this.#read(topic, from, data).catch((error: unknown) => {
      this.#rejections.add(from, errorMessage(error));
    });
  }

  async #read(topic: string, from: string, data: Uint8Array): Promise<void> {
    if (data.length > MESSAGE_BYTES_MAX) throw new Error('a message is too long');
    if (topic !== CLUSTER_TOPIC) {
      await this.#intake.rows(from, GossipRows.decode(data).rows);
      return;
    }
    const { members, unreachable } = ClusterGossip.decode(data);
    this.#prober.accused(unreachable, from);
    if (unreachable.length > 0) this.#ticker.soon();
    if (unreachable.includes(this.identity.nodeId)) this.#refute(from);
    const before = this.#membership.get(from);
    await this.#intake.statements(from, members);
    if (this.#membership.get(from) !== before) this.#perform(this.detector.refuted(from));
  }

  /** A new announcement shows the peers that are not neighbours that this node lives. */
  #refute(accuser: string): void {
    if (!this.detector.isFullMesh && this.#prober.mayAccuse(accuser)) this.#announceMembership();
  }

  async #onRequest(protocol: RequestProtocol, from: string, data: Uint8Array): Promise<Uint8Array> {
    if (this.#leaving) throw new Error('this node is leaving');
    try {
      this.#heard(from);
      if (protocol === '/swarm/probe/1') return await this.#prober.answer(from, data);
      const request = SyncRequest.decode(data);
      const answer = await this.#antiEntropy.answer(from, request);
      // Only from a neighbour, or one member could make every node publish at once.
      if (request.wasDown && this.detector.isNeighbour(from)) this.#refute(from);
      if (request.leaving && request.targets.length === 0) this.#perform(this.detector.left(from));
      return answer;
    } catch (error) {
      this.#rejections.add(from, errorMessage(error));
      throw error;
    }
  }

  #announceMembership(): void {
    const statement = this.#state();
    this.#membership.set(statement);
    this.#outbox.setStatement(statement.sealed);
  }

  #state(): Announcement {
    const { nodeId } = this.identity;
    const version = this.tables.nextVersion();
    return sealAnnouncement(this.#keyring, {
      nodeId,
      version,
      networks: this.#tombstoneGc.since,
      blocked: this.#indirect.blocked,
    });
  }

  #announce(changes: Changes): void {
    for (const [networkId, list] of changes) {
      if (list.length > 0) this.#events.rows(networkId, list);
    }
  }
}
