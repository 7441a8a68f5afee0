import { type Clock, sleep, untilNextTick } from '../../../common/async/clock.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import type { Random } from '../../../common/base/random.ts';
import type { Logger } from '../../../common/log/logger.ts';
import { parseIpPort } from '../../../common/net/ip-port.ts';
import { privateKeyOf } from '../../../common/system/crypto/ed25519.ts';
import { peerIdOf } from '../../../common/system/crypto/gossip-identity.ts';
import type { ManagerApi } from '../../../manager/index.ts';
import {
  ADDRESS_PROTOCOL,
  type AddressMessage,
  addressClient,
  type MemberLinks,
  serveAddressCall,
} from '../../../netdriver/index.ts';
import type { GossipPeer } from '../../../proto/gen/swarm/dispatcher.ts';
import type { AgentApi } from '../../../worker/index.ts';
import { hostOf, joinHostPort } from '../../machine/addresses.ts';
import type { NodeRecord } from '../node-files.ts';
import { CloneDetector } from './clone-detector.ts';
import { ManagerAnnouncer } from './manager-announcer.ts';

const ROUND_MS = 2_000;
const REQUEST_TIMEOUT_MS = 5_000;

export interface DiscoveryComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly links: MemberLinks;
}

export interface DiscoveryInit {
  readonly gossipKey: Uint8Array;
  readonly gossipPort: number;
  readonly node: {
    readonly nodeId: string;
    readonly record: NodeRecord;
    readonly manager: ManagerApi | undefined;
    readonly agent: AgentApi | undefined;
  };
  /** The last known nodes. */
  readonly peers: readonly GossipPeer[];
  /** The swarm knows this node by its present address. */
  readonly onSettled: () => void;
  /** This machine is a clone of the node at this IP address. */
  readonly onOriginal: (original: string) => void;
  readonly onClones: () => void;
}

/** A membership's use of the address protocol: finding moved managers, and the original of a clone. */
export class Discovery {
  readonly #components: DiscoveryComponents;
  readonly #init: DiscoveryInit;
  readonly #detector: CloneDetector;
  readonly #announcer: ManagerAnnouncer;
  readonly #stopped = new AbortController();

  constructor(components: DiscoveryComponents, init: DiscoveryInit) {
    this.#components = components;
    this.#init = init;
    const { nodeId, record } = init.node;
    const parts = { ...components, call: addressClient(init.gossipKey), onClones: init.onClones };
    this.#detector = new CloneDetector(parts, { peerId: peerIdOf(privateKeyOf(init.gossipKey)) });
    const hasMoved = record.formerAddr !== undefined;
    this.#announcer = new ManagerAnnouncer(parts, { nodeId, addr: record.advertiseAddr, hasMoved });
    components.links.serve(ADDRESS_PROTOCOL, (peer, socket) => {
      socket.setTimeout(REQUEST_TIMEOUT_MS, () => socket.destroy());
      const from = (socket.remoteAddress ?? '').replace(/^::ffff:/, '');
      void serveAddressCall(socket, (request) => this.#respond(peer, from, request));
    });
  }

  get clones(): string[] {
    return this.#detector.clones;
  }

  /** The IP address of another daemon that runs as this node. */
  async findOriginal({ isBooting = false } = {}): Promise<string | undefined> {
    const { advertiseAddr, cloneOf, formerAddr } = this.#init.node.record;
    const own = hostOf(advertiseAddr);
    const probe = async (ip: string | undefined): Promise<string | undefined> => {
      if (ip === undefined) return undefined;
      const addr = joinHostPort(ip, this.#init.gossipPort);
      const options = { isBooting: isBooting && !cloneOf && ip === formerAddr };
      return (await this.#detector.isOriginalAt(addr, options)) ? ip : undefined;
    };
    // Its own address too: behind NAT, a clone advertises that of the original.
    const stored = new Set([cloneOf, formerAddr, own]);
    const told = this.#knownAt().then((ip) => (stored.has(ip) ? undefined : probe(ip)));
    return (await Promise.all([told, ...[...stored].map(probe)])).find(Boolean);
  }

  start(): void {
    this.#run(this.#stopped.signal).catch((error: unknown) => {
      if (this.#stopped.signal.aborted) return;
      this.#components.logger.error({ err: errorMessage(error) }, 'address discovery failed');
    });
  }

  stop(): void {
    this.#stopped.abort();
    this.#detector.stop();
  }

  async #run(signal: AbortSignal): Promise<never> {
    const { clock } = this.#components;
    const { node, onOriginal } = this.#init;
    let original: string | undefined;
    for (;;) {
      if (original) onOriginal(original);
      else if (node.manager) await this.#announcer.announce(node.manager, signal);
      await sleep(clock, untilNextTick(clock, ROUND_MS), signal);
      // A clone may have booted without a network.
      original = (await this.#settle()) ? undefined : await this.findOriginal();
    }
  }

  /** Whether the swarm has accepted this node's address. */
  async #settle(): Promise<boolean> {
    const { node, onSettled } = this.#init;
    if (node.record.formerAddr === undefined) return true;
    // The only manager grants its own session, which proves nothing.
    const needsWitness = node.manager?.members().length === 1 && this.#peers().length > 0;
    const isSettled = needsWitness
      ? (await this.#knownAt()) === hostOf(node.record.advertiseAddr)
      : node.agent?.session !== undefined;
    if (isSettled) onSettled();
    return isSettled;
  }

  async #knownAt(): Promise<string | undefined> {
    return parseIpPort((await this.#detector.knownAt(this.#peers())) ?? '')?.ip;
  }

  #peers(): GossipPeer[] {
    const { node, peers } = this.#init;
    return (node.agent?.session?.gossipPeers ?? peers).filter(
      ({ nodeId }) => nodeId !== node.nodeId,
    );
  }

  #respond(peer: GossipPeer, from: string, request: AddressMessage): AddressMessage {
    const { nodeId, record, agent } = this.#init.node;
    if (record.cloneOf) return {};
    if (peer.nodeId === nodeId)
      return this.#detector.respond(request, from, hostOf(record.advertiseAddr));
    const { manager: addr = '' } = request;
    // Only a hint: the agent requires a manager's certificate there, as at any address.
    if (parseIpPort(addr)) agent?.suggestManager({ nodeId: peer.nodeId, addr });
    return { knownAt: peer.addr };
  }
}
