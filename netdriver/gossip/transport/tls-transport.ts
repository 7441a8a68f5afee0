import { setMaxListeners } from 'node:events';
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { unlessAborted } from '../../../common/async/abort.ts';
import type { Clock, Timer } from '../../../common/async/clock.ts';
import { within } from '../../../common/async/deadline.ts';
import { TokenBuckets } from '../../../common/async/token-bucket.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import type { Random } from '../../../common/base/random.ts';
import { errorCode } from '../../../common/base/system-errors.ts';
import type { Logger } from '../../../common/log/logger.ts';
import { privateKeyOf } from '../../../common/system/crypto/ed25519.ts';
import { peerIdOf } from '../../../common/system/crypto/gossip-identity.ts';
import { GossipPeer } from '../../../proto/gen/swarm/dispatcher.ts';
import type { SwarmIdentity } from '../../base/types.ts';
import { RECONNECT_MIN_MS } from '../constants.ts';
import { ADDRESS_PROTOCOL } from './address-link.ts';
import type { ManagerTunnels } from './manager-tunnels.ts';
import type { LinkDialer, MemberLinks } from './member-links.ts';
import {
  isLinkProtocol,
  type LinkProtocol,
  MemberSockets,
  type MemberSocketsInit,
  type Purpose,
} from './member-sockets.ts';
import { Pubsub } from './pubsub.ts';
import { RejectedPeerLog } from './rejected-peer-log.ts';
import { RequestLink } from './request-link.ts';
import { RetrySchedule } from './retry-schedule.ts';
import type { GossipTransport, RequestProtocol, TransportHandlers } from './transport.ts';

const DIAL_TIMEOUT_MS = 5_000;
/** The node with the greater id waits this long for the other to dial, so that one connection comes. */
const DIAL_YIELD_MS = 2_000;
/** A connection to a peer that is no neighbour is closed after one or two such periods without a request. */
const IDLE_MS = 15_000;
/** Connections with a worker for what is no gossip. Managers ask as much as people ask them. */
const LINKS_MAX = 256;
/** Frames of requests and answers that a peer may send. */
const FRAMES = { burst: 1_000, perSecond: 300 };
/** The idle time before TCP keepalive starts. It grows with the neighbours, so that the total cost does not. */
const KEEPALIVE = { minMs: 2_000, perPeerMs: 200 };

interface Peer {
  readonly nodeId: string;
  readonly peerId: string;
  readonly addr: string;
  record: GossipPeer;
  /** A request was sent or received since the last search for idle connections. */
  isUsed: boolean;
  /** Connections for what is no gossip. */
  readonly others: Set<TLSSocket>;
  /** For requests, the newest last: there are two when both sides dialled. */
  links: { readonly link: RequestLink; readonly isOurs: boolean }[];
  readonly linking: RetrySchedule<RequestLink>;
  /** Through this one it hears what is published. */
  voice: TLSSocket | undefined;
  readonly speaking: RetrySchedule<void>;
  /** The peer's gossipsub connection to this node. */
  inbound: TLSSocket | undefined;
  /** The request connection through port 2377, while there is no working direct one. */
  tunnel: RequestLink | undefined;
  readonly tunnelling: RetrySchedule<void>;
}

export type Sockets = Pick<MemberSockets, 'close' | 'dial' | 'listen'>;

export interface TlsTransportComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly links: MemberLinks;
  readonly tunnels?: ManagerTunnels | undefined;
  /** TLS over TCP by default. */
  readonly sockets?: (init: MemberSocketsInit) => Sockets;
}

/**
 * Gossip over TLS. Between two nodes there is one connection for requests, whoever made it, and one in
 * each direction for gossipsub: a peer that is slow in the one keeps nobody waiting in the other.
 */
export class TlsTransport implements GossipTransport, LinkDialer {
  readonly #components: TlsTransportComponents;
  readonly #identity: SwarmIdentity;
  readonly #sockets: Sockets;
  /** A clone of this node calls with the same identity. */
  readonly #self: GossipPeer;
  readonly #pubsub: Pubsub;
  readonly #frames: TokenBuckets;
  #records: ReadonlyMap<string, GossipPeer> = new Map(); // by node id
  /** The peers that were ever connected or dialled, by node id. */
  readonly #peers = new Map<string, Peer>();
  #neighbours: ReadonlySet<string> = new Set();
  readonly #nodeIds = new Map<string, string>(); // by peer id
  readonly #stopped = new AbortController();
  #handlers: TransportHandlers | undefined;
  #retry: Timer | undefined;
  #idleCheck: Timer | undefined;

  constructor(components: TlsTransportComponents, init: { identity: SwarmIdentity }) {
    const { gossipKey, gossipListen: listen } = init.identity;
    this.#components = components;
    this.#identity = init.identity;
    const { nodeId } = init.identity;
    this.#self = GossipPeer.fromPartial({ nodeId, peerId: peerIdOf(privateKeyOf(gossipKey)) });
    // One per dial under way.
    setMaxListeners(0, this.#stopped.signal);
    this.#frames = new TokenBuckets(components.clock, FRAMES);
    const rejectedPeers = new RejectedPeerLog(components);
    const { sockets = (options) => new MemberSockets(options) } = components;
    this.#sockets = sockets({
      gossipKey,
      listen,
      admits: (peerId, purpose) => this.#admits(peerId, purpose),
      accept: (peerId, purpose, socket) => this.#accept(peerId, purpose, socket),
      onRefused: (address, peerId) => {
        if (!this.#nodeIds.has(peerId ?? '')) rejectedPeers.report(address, peerId);
      },
    });
    this.#pubsub = new Pubsub(components, {
      gossipKey,
      isMember: (peerId) => this.#nodeIds.has(peerId),
      message: (topic, peerId, data) => {
        const from = this.#nodeIds.get(peerId);
        if (from !== undefined) this.#handlers?.message(topic, from, data);
      },
    });
  }

  /** Throws SWM_FAILED_PRECONDITION when port 7946 is taken. */
  async start(handlers: TransportHandlers): Promise<void> {
    this.#handlers = handlers;
    await this.#sockets.listen();
    await this.#pubsub.start();
    this.#components.links.follow(this);
    this.#components.tunnels?.acceptWith((nodeId, stream) => {
      const peer = this.#peer(nodeId);
      if (peer && this.#handlers) this.#useTunnel(peer, stream);
      else stream.destroy();
    });
  }

  async stop(): Promise<void> {
    this.#handlers = undefined;
    this.#retry?.cancel();
    this.#idleCheck?.cancel();
    this.#stopped.abort(new Error('the gossip transport stopped'));
    for (const { tunnel } of this.#peers.values()) tunnel?.close();
    await this.#pubsub.stop();
    await this.#sockets.close();
  }

  setPeers(peers: readonly GossipPeer[]): void {
    const wanted = new Map(peers.filter((p) => p.peerId !== '').map((peer) => [peer.nodeId, peer]));
    for (const { nodeId, peerId } of this.#records.values()) {
      if (wanted.get(nodeId)?.peerId !== peerId) this.#nodeIds.delete(peerId);
    }
    for (const { nodeId, peerId } of wanted.values()) this.#nodeIds.set(peerId, nodeId);
    this.#records = wanted;
    for (const [nodeId, peer] of this.#peers) {
      const { addr, others, peerId } = peer;
      const now = wanted.get(nodeId);
      if (now?.isManager !== peer.record.isManager) for (const one of others) one.destroy();
      if (now?.peerId === peerId && now.addr === addr) {
        peer.record = now;
        continue;
      }
      this.disconnect(nodeId);
      this.#peers.delete(nodeId);
    }
    this.#frames.keep(new Set(wanted.keys()));
    this.#connect();
  }

  setNeighbours(nodeIds: ReadonlySet<string>): void {
    this.#neighbours = nodeIds;
    this.#connect();
    this.#closeIdleLater();
  }

  isConnected(nodeId: string): boolean {
    const peer = this.#peers.get(nodeId);
    return Boolean(peer?.tunnel ?? peer?.links[0]);
  }

  hasPubsub(nodeId: string): boolean {
    const peer = this.#peers.get(nodeId);
    return Boolean(peer?.voice && peer.inbound && !peer.tunnel);
  }

  tunnelTo(nodeId: string): void {
    const peer = this.#peer(nodeId);
    if (!peer?.record.isManager || peer.tunnel || !peer.tunnelling.isDue) return;
    peer.tunnelling.now().catch((error: unknown) => this.#onFailure(peer, error));
  }

  disconnect(nodeId: string): void {
    const peer = this.#peers.get(nodeId);
    peer?.tunnel?.close();
    if (peer) this.#closeDirect(peer);
  }

  subscribe(topic: string): void {
    this.#pubsub.subscribe(topic);
  }

  unsubscribe(topic: string): void {
    this.#pubsub.unsubscribe(topic);
  }

  publish(topic: string, data: Uint8Array): void {
    // In a full mesh, every peer syncs with this node when it connects.
    const mayWait = this.#neighbours.size < this.#records.size;
    this.#pubsub.publish(topic, data, { mayWait }).catch((error: unknown) => {
      this.#components.logger.debug({ topic, error: errorMessage(error) }, 'publish failed');
    });
  }

  async request(
    nodeId: string,
    protocol: RequestProtocol,
    data: Uint8Array,
    signal: AbortSignal,
  ): Promise<Uint8Array> {
    const peer = this.#peer(nodeId);
    if (!peer) throw new Error(`node ${nodeId} is not a peer`);
    peer.isUsed = true;
    const link =
      peer.tunnel ?? peer.links.at(-1)?.link ?? (await unlessAborted(peer.linking.now(), signal));
    return link.request(protocol, data, signal);
  }

  async dialLink(nodeId: string, protocol: LinkProtocol, signal: AbortSignal): Promise<TLSSocket> {
    const peer = this.#peer(nodeId);
    if (!peer) throw new Error('the peer is not a swarm member');
    const connection = await unlessAborted(this.#dial(peer, protocol), signal);
    return keepIn(peer.others, connection);
  }

  /** Spares the tunnel, which may have replaced these connections. */
  #closeDirect(peer: Peer): void {
    for (const { link } of peer.links) link.close();
    this.#pubsub.forget(peer.peerId);
  }

  #peer(nodeId: string): Peer | undefined {
    const record = this.#records.get(nodeId);
    return record && (this.#peers.get(nodeId) ?? this.#addPeer(record));
  }

  #addPeer(record: GossipPeer): Peer {
    const { nodeId, peerId, addr } = record;
    const yieldMs = this.#identity.nodeId > nodeId ? DIAL_YIELD_MS : 0;
    const peer: Peer = {
      ...{ nodeId, peerId, addr, record, others: new Set(), links: [], voice: undefined },
      ...{ inbound: undefined, tunnel: undefined, isUsed: false },
      tunnelling: new RetrySchedule(this.#components, {
        afterMs: 0,
        attempt: () => this.#dialTunnel(peer),
      }),
      linking: new RetrySchedule(this.#components, {
        afterMs: yieldMs,
        attempt: async () => this.#link(peer, await this.#dial(peer, 'swarm-requests/1'), true),
      }),
      speaking: new RetrySchedule(this.#components, {
        afterMs: 0,
        attempt: async () => this.#speak(peer, await this.#dial(peer, 'swarm-pubsub/1')),
      }),
    };
    this.#peers.set(nodeId, peer);
    return peer;
  }

  /** Makes the connections that are missing, and looks again soon if one still is. */
  #connect(): void {
    this.#retry?.cancel();
    if (this.#stopped.signal.aborted) return;
    for (const nodeId of this.#neighbours) this.#peer(nodeId);
    let isComplete = true;
    for (const peer of this.#peers.values()) {
      const isLinked = peer.links.length > 0;
      // A peer that has this node as its neighbour needs gossipsub in both directions too.
      const isWanted = this.#neighbours.has(peer.nodeId) || (isLinked && peer.inbound);
      if (!isWanted || (isLinked && peer.voice)) continue;
      isComplete = false;
      const attempts = isLinked ? peer.speaking : peer.linking;
      if (attempts.isDue) attempts.now().catch((error: unknown) => this.#onFailure(peer, error));
    }
    if (isComplete) return;
    this.#retry = this.#components.clock.setTimer(RECONNECT_MIN_MS, () => this.#connect());
  }

  /** Only the dialler closes a connection: a peer that still wants it dials its own, which stays. */
  #closeIdleLater(): void {
    if (this.#idleCheck || this.#stopped.signal.aborted) return;
    const isTemporary = ({ links, nodeId }: Peer) =>
      !this.#neighbours.has(nodeId) && links.some(({ isOurs }) => isOurs);
    if (![...this.#peers.values()].some(isTemporary)) return;
    this.#idleCheck = this.#components.clock.setTimer(IDLE_MS, () => {
      this.#idleCheck = undefined;
      for (const peer of [...this.#peers.values()].filter(isTemporary)) {
        if (!peer.isUsed) peer.links.find(({ isOurs }) => isOurs)?.link.close();
        peer.isUsed = false;
      }
      this.#closeIdleLater();
    });
  }

  #onFailure({ nodeId }: Peer, error: unknown): void {
    this.#components.logger.debug(
      { nodeId, error: errorMessage(error) },
      'gossip: peer unreachable',
    );
  }

  #dial(peer: Peer, purpose: Purpose): Promise<TLSSocket> {
    return this.#dialWith(peer, (signal) => this.#sockets.dial(peer, purpose, signal));
  }

  async #dialWith<T extends Duplex>(
    peer: Peer,
    dial: (signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const { signal } = this.#stopped;
    const late = () => new Error(`no connection within ${DIAL_TIMEOUT_MS} ms`);
    const socket = await within(
      this.#components.clock,
      { ms: DIAL_TIMEOUT_MS, late, signal },
      dial,
    );
    if (this.#peers.get(peer.nodeId) === peer) return socket;
    socket.destroy();
    throw new Error('the node is no longer a peer');
  }

  async #dialTunnel(peer: Peer): Promise<void> {
    const { tunnels } = this.#components;
    if (!tunnels) return;
    const silent = peer.links.at(-1);
    const stream = await this.#dialWith(peer, (signal) => tunnels.dial(peer.nodeId, signal));
    const newest = peer.links.at(-1);
    if (newest && newest !== silent) return void stream.destroy();
    // Closing the silent connections starts the redialling, which ends the tunnel when it succeeds.
    this.#closeDirect(peer);
    this.#useTunnel(peer, stream);
  }

  #useTunnel(peer: Peer, stream: Duplex): void {
    if (stream.destroyed) return;
    peer.tunnel?.close();
    peer.tunnel = this.#requestLink(peer, stream, (link) => {
      if (peer.tunnel === link) peer.tunnel = undefined;
    });
    this.#handlers?.connected(peer.nodeId);
  }

  #admits(peerId: string, purpose: Purpose): boolean {
    if (peerId === this.#self.peerId)
      return purpose === ADDRESS_PROTOCOL && this.#components.links.takes(purpose);
    const peer = this.#peer(this.#nodeIds.get(peerId) ?? '');
    if (!peer || !isLinkProtocol(purpose)) return peer !== undefined;
    const isBelowLimit = peer.record.isManager || peer.others.size < LINKS_MAX;
    return isBelowLimit && this.#components.links.takes(purpose);
  }

  #accept(peerId: string, purpose: Purpose, socket: TLSSocket): void {
    const peer = this.#peers.get(this.#nodeIds.get(peerId) ?? '');
    if (peerId === this.#self.peerId)
      this.#components.links.accept(ADDRESS_PROTOCOL, this.#self, socket);
    else if (!peer) socket.destroy();
    else if (purpose === 'swarm-pubsub/1') this.#listen(peer, socket);
    else if (!isLinkProtocol(purpose)) this.#link(peer, socket, false);
    else this.#components.links.accept(purpose, peer.record, keepIn(peer.others, socket));
  }

  #requestLink(peer: Peer, socket: Duplex, closed: (link: RequestLink) => void): RequestLink {
    const { nodeId } = peer;
    const link = new RequestLink(
      { clock: this.#components.clock, socket },
      {
        mayRead: () => this.#frames.spend(nodeId),
        answer: async (protocol, data) => {
          if (!this.#handlers) throw new Error('the gossip transport stopped');
          peer.isUsed = true;
          return this.#handlers.request(protocol, nodeId, data);
        },
        closed: () => closed(link),
      },
    );
    return link;
  }

  #link(peer: Peer, socket: TLSSocket, isOurs: boolean): RequestLink {
    const link = this.#requestLink(peer, socket, (closed) => this.#unlink(peer, closed));
    // Who dials again has lost the connection that it had made.
    const lost = peer.links.find((other) => other.isOurs === isOurs);
    const isFirst = peer.links.length === 0;
    peer.links.push({ link, isOurs });
    lost?.link.close();
    peer.tunnel?.close();
    if (isFirst) this.#handlers?.connected(peer.nodeId);
    if (this.#neighbours.has(peer.nodeId) || peer.inbound) this.#connect();
    if (isOurs) this.#closeIdleLater();
    return link;
  }

  #unlink(peer: Peer, link: RequestLink): void {
    peer.links = peer.links.filter((other) => other.link !== link);
    if (peer.links.length > 0) return;
    this.#pubsub.forget(peer.peerId);
    if (this.#peers.get(peer.nodeId) !== peer) return;
    this.#handlers?.disconnected(peer.nodeId);
    if (this.#neighbours.has(peer.nodeId)) this.#connect();
  }

  /** A firewall may block this connection alone, and its sender would retransmit for minutes. */
  #listen(peer: Peer, socket: TLSSocket): void {
    peer.inbound = socket;
    socket.setKeepAlive(
      true,
      Math.max(KEEPALIVE.minMs, KEEPALIVE.perPeerMs * this.#neighbours.size),
    );
    socket.once('error', (error) => {
      if (peer.inbound === socket && errorCode(error) === 'ETIMEDOUT') this.#closeDirect(peer);
    });
    socket.once('close', () => {
      if (peer.inbound === socket) peer.inbound = undefined;
    });
    this.#pubsub.listenTo(peer.peerId, socket);
    if (!peer.voice) this.#connect();
  }

  #speak(peer: Peer, socket: TLSSocket): void {
    peer.voice = socket;
    socket.once('close', () => {
      peer.voice = undefined;
      this.#connect();
    });
    this.#pubsub.speakTo(peer.peerId, socket);
  }
}

function keepIn(connections: Set<TLSSocket>, connection: TLSSocket): TLSSocket {
  connections.add(connection);
  connection.once('close', () => connections.delete(connection));
  return connection;
}
