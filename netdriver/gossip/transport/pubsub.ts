import './polyfill.ts';
import { setMaxListeners } from 'node:events';
import type { TLSSocket } from 'node:tls';
import {
  type GossipSub,
  type GossipSubComponents,
  gossipsub,
  type Message,
  TopicValidatorResult,
} from '@chainsafe/libp2p-gossipsub';
import { privateKeyFromRaw } from '@libp2p/crypto/keys';
import type { Connection, PeerId, PrivateKey, StreamHandler, Topology } from '@libp2p/interface';
import { peerIdFromPrivateKey, peerIdFromString } from '@libp2p/peer-id';
import { type Clock, sleep } from '../../../common/async/clock.ts';
import { TokenBuckets } from '../../../common/async/token-bucket.ts';
import { privateKeyOf, rawPublicKey } from '../../../common/system/crypto/ed25519.ts';
import { Heartbeat } from './heartbeat.ts';
import { incoming, outgoing, SILENT } from './pubsub-streams.ts';

/**
 * Messages by who publishes them. A node sends MESSAGES_PER_TICK ten times a second at most; what is
 * lost above that is repaired by anti-entropy.
 */
const PUBLISHED = { burst: 1_000, perSecond: 150 };
/** Messages and requests by who passes them on. Each costs up to a millisecond, so more would be too much. */
const PASSED_ON = { burst: 2_000, perSecond: 300 };

/** How long a message may wait for a subscriber to connect. */
const SUBSCRIBER_WAIT = { ms: 3_000, pollMs: 100 };
const SIGNATURE_BYTES = 64;

interface Rpc {
  readonly messages?: readonly unknown[];
}

type HandleRpc = (from: Pick<PeerId, 'toString'>, rpc: Rpc) => Promise<void>;

/** What the types of gossipsub do not tell: it is for libp2p to start it. */
interface Router extends GossipSub {
  start(): Promise<void>;
  stop(): Promise<void>;
  /** Called for all that is read from a peer. */
  handleReceivedRpc: HandleRpc;
  /** Runs `heartbeat` and schedules itself again. */
  runHeartbeat: () => void;
  heartbeat(): Promise<void>;
  readonly streamsOutbound: ReadonlyMap<string, unknown>;
  /** `start` sets an interval for `background`, which decays the scores. */
  readonly score: { start: () => void; background(): void };
}

export interface PubsubInit {
  /** The seed of this node's Ed25519 key. */
  readonly gossipKey: Uint8Array;
  /** A message from its signed author. */
  message(topic: string, from: string, data: Uint8Array): void;
  /** Nobody else is listened to, whoever passes on what he says. */
  isMember(peerId: string): boolean;
}

/**
 * gossipsub over connections that others make. No peer gets more than its share of this node's time: it
 * is read from as slowly as that takes, and nobody passes on what one publishes in excess.
 */
export class Pubsub {
  readonly #clock: Clock;
  readonly #router: Router;
  readonly #heartbeat: Heartbeat;
  readonly #stopped = new AbortController();
  readonly #publishLimit: ReturnType<typeof publishLimit>;
  #onStream: StreamHandler | undefined;
  #topology: Topology | undefined;

  constructor(components: { readonly clock: Clock }, init: PubsubInit) {
    const { clock } = components;
    const privateKey = libp2pKey(init.gossipKey);
    const registrar = {
      handle: async (_protocol: string, handler: StreamHandler) => {
        this.#onStream = handler;
      },
      register: async (protocol: string, topology: Topology) => {
        this.#topology = topology;
        return protocol;
      },
      unhandle: async () => undefined,
      unregister: () => undefined,
    };
    const create = gossipsub({
      allowPublishToZeroTopicPeers: true,
      fallbackToFloodsub: false,
      doPX: false,
      emitSelf: false,
      tagMeshPeers: false,
      // Each offer of a message wakes a peer. Three a heartbeat suffice, with anti-entropy behind them.
      Dlazy: 3,
      gossipFactor: 0,
      // Declining a smaller message costs as much as receiving it twice.
      idontwantMinDataSize: 16 * 1024,
      // Without it peers are read from as fast as they send.
      awaitRpcHandler: true,
      // Without it, each copy of a message from each mesh peer is verified. Only valid ones are cached.
      fastMsgIdFn: ({ signature = new Uint8Array() }) =>
        Buffer.from(signature.subarray(0, SIGNATURE_BYTES)).toString('base64'),
      // More than ten peers behind one address would be taken for a Sybil attack.
      scoreParams: { IPColocationFactorWeight: 0 },
    });
    // The rest of what libp2p has is for direct peers, peer exchange and tags: there are none.
    const parts = {
      privateKey,
      peerId: peerIdFromPrivateKey(privateKey),
      registrar,
      logger: SILENT,
    };
    const router = create(parts as unknown as GossipSubComponents) as Router;
    // One timer of ours replaces the router's two, which would fire every second at rest.
    router.runHeartbeat = () => undefined;
    router.score.start = () => undefined;
    this.#heartbeat = new Heartbeat(clock, () => {
      router.score.background();
      router.heartbeat().catch(() => undefined);
    });
    const handle = router.handleReceivedRpc.bind(router);
    const handleRpc: HandleRpc = (from, rpc) => {
      this.#heartbeat.noteActivity();
      return handle(from, rpc);
    };
    router.handleReceivedRpc = paced(handleRpc, clock, this.#stopped.signal);
    router.addEventListener('message', ({ detail }) => {
      if (detail.type === 'signed') init.message(detail.topic, detail.from.toString(), detail.data);
    });
    this.#clock = clock;
    this.#router = router;
    // One per waiting message or peer.
    setMaxListeners(0, this.#stopped.signal);
    this.#publishLimit = publishLimit(clock, init);
  }

  async start(): Promise<void> {
    await this.#router.start();
    this.#heartbeat.start();
  }

  async stop(): Promise<void> {
    this.#stopped.abort(new Error('gossip stopped'));
    this.#heartbeat.stop();
    await this.#router.stop();
  }

  subscribe(topic: string): void {
    this.#router.topicValidators.set(topic, this.#publishLimit);
    this.#router.subscribe(topic);
    this.#heartbeat.noteActivity();
  }

  unsubscribe(topic: string): void {
    this.#router.unsubscribe(topic);
    this.#router.topicValidators.delete(topic);
  }

  /** gossipsub drops a message that has no recipient; `mayWait` gives one the time to connect. */
  async publish(topic: string, data: Uint8Array, { mayWait = false } = {}): Promise<void> {
    const { ms, pollMs } = SUBSCRIBER_WAIT;
    for (let waited = 0; mayWait && waited < ms && !this.#hasRecipient(topic); waited += pollMs) {
      await sleep(this.#clock, pollMs, this.#stopped.signal);
    }
    this.#heartbeat.noteActivity();
    await this.#router.publish(topic, data);
  }

  /** What the peer is to hear goes through `socket` from now on. */
  speakTo(peerId: string, socket: TLSSocket): void {
    const connection = connectionWith(peerId, async () => outgoing(socket));
    this.#topology?.onConnect?.(connection.remotePeer, connection);
  }

  /** The peer speaks through `socket` from now on. */
  listenTo(peerId: string, socket: TLSSocket): void {
    const connection = connectionWith(peerId, async () => {
      throw new Error('outbound pubsub streams require an outbound connection');
    });
    void this.#onStream?.(incoming(socket), connection);
  }

  /** Ends what goes to the peer, and what comes from it. */
  forget(peerId: string): void {
    this.#topology?.onDisconnect?.(peerIdFromString(peerId));
    this.#heartbeat.noteActivity();
  }

  #hasRecipient(topic: string): boolean {
    const { streamsOutbound } = this.#router;
    return this.#router.getSubscribers(topic).some((peer) => streamsOutbound.has(peer.toString()));
  }
}

/** As much of a connection of libp2p as gossipsub looks at. */
function connectionWith(peerId: string, newStream: () => Promise<unknown>): Connection {
  const remoteAddr = { getComponents: () => [] };
  const remotePeer = peerIdFromString(peerId);
  const connection = { remotePeer, remoteAddr, direction: 'outbound', status: 'open', newStream };
  return connection as unknown as Connection;
}

/**
 * `handle`, which waits when a peer comes too often. Only that peer notices. What it sends meanwhile, by a
 * connection that takes the place of the one that waits, is lost.
 */
export function paced(handle: HandleRpc, clock: Clock, signal: AbortSignal): HandleRpc {
  const rateLimit = new TokenBuckets(clock, PASSED_ON);
  const waiting = new Set<string>();
  return async (from, rpc) => {
    const peerId = from.toString();
    if (waiting.has(peerId)) return;
    const cost = Math.min(PASSED_ON.burst, 1 + (rpc.messages?.length ?? 0));
    waiting.add(peerId);
    try {
      while (!rateLimit.spend(peerId, cost)) {
        await sleep(clock, (1_000 * cost) / PASSED_ON.perSecond, signal);
      }
    } finally {
      waiting.delete(peerId);
    }
    await handle(from, rpc);
  };
}

/** To be asked about each message of a topic before it is delivered and passed on. */
export function publishLimit(clock: Clock, { isMember }: Pick<PubsubInit, 'isMember'>) {
  const rateLimit = new TokenBuckets(clock, PUBLISHED);
  return (_source: PeerId, message: Message): TopicValidatorResult => {
    const from = message.type === 'signed' ? message.from.toString() : '';
    return isMember(from) && rateLimit.spend(from)
      ? TopicValidatorResult.Accept
      : TopicValidatorResult.Ignore;
  };
}

/**
 * The libp2p key that belongs to an Ed25519 seed of 32 bytes: what `generateKeyPairFromSeed` makes of
 * it, by OpenSSL. In JavaScript the public key takes 20 ms, in which the event loop serves nobody.
 */
export function libp2pKey(seed: Uint8Array): PrivateKey {
  return privateKeyFromRaw(Buffer.concat([seed, rawPublicKey(privateKeyOf(seed))]));
}
