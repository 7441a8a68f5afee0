import { Client, type ClientOptions } from '@grpc/grpc-js';
import { nextTurn, type YieldTurn } from '../../../common/async/yield-turn.ts';
import { SwarmError } from '../../../common/base/errors.ts';
import { NodeRole } from '../../../proto/gen/swarm/types.ts';
import type { SecurityConfigApi } from '../../access/ca/pki/types.ts';
import { type ConsensusApi, MANAGER_CONNECTION, noLeader } from '../../consensus/index.ts';

export interface LeaderLinkComponents {
  readonly consensus: Pick<ConsensusApi, 'leader' | 'members'>;
  readonly security: Pick<SecurityConfigApi, 'clientCredentials' | 'onChange'>;
  readonly clientOptions?: ClientOptions | undefined;
  readonly yieldTurn?: YieldTurn | undefined;
}

/** Each listener ends a forwarded stream, and there are three for each node. */
const NOTIFICATIONS_PER_TURN = 64;

/** Requests that write objects, and answers that list them, may be large. */
const CONNECTION_OPTIONS: ClientOptions = {
  ...MANAGER_CONNECTION,
  'grpc.max_receive_message_length': 16 * 1024 * 1024,
};

/** A connection to whoever leads, made anew when that changes or when this node's certificate does. */
export class LeaderLink {
  readonly #components: LeaderLinkComponents;
  readonly #unsubscribe: () => void;
  #client: Client | undefined;
  #target = '';
  #leaderId: string | undefined;
  readonly #onReplaced = new Set<() => void>();

  constructor(components: LeaderLinkComponents) {
    this.#components = components;
    this.#unsubscribe = components.security.onChange(() => this.#drop());
  }

  /** Throws SWM_NO_LEADER when none is known. */
  client(): Client {
    const { consensus } = this.#components;
    this.follow();
    const leader = consensus.leader();
    if (!leader) throw noLeader(consensus.members());
    if (leader.self) {
      throw new SwarmError('SWM_NOT_LEADER', 'this manager is still starting as the leader');
    }
    const { addr, nodeId } = leader;
    const target = `${nodeId}@${addr}`;
    if (target !== this.#target) this.#drop();
    this.#target = target;
    const { security, clientOptions } = this.#components;
    this.#client ??= new Client(addr, security.clientCredentials(NodeRole.MANAGER, nodeId), {
      ...CONNECTION_OPTIONS,
      ...clientOptions,
    });
    return this.#client;
  }

  /** Calls `listener` once, when another manager leads. Returns a function that removes it. */
  onReplaced(listener: () => void): () => void {
    this.#onReplaced.add(listener);
    return () => this.#onReplaced.delete(listener);
  }

  /** Call when the leader may have changed. Having none is no change: the same one may return. */
  follow(): void {
    const leaderId = this.#components.consensus.leader()?.nodeId ?? this.#leaderId;
    if (leaderId === this.#leaderId) return;
    this.#leaderId = leaderId;
    const listeners = [...this.#onReplaced];
    this.#onReplaced.clear();
    void this.#notify(listeners);
  }

  close(): void {
    this.#unsubscribe();
    this.#drop();
  }

  async #notify(listeners: (() => void)[]): Promise<void> {
    const { yieldTurn = nextTurn } = this.#components;
    while (listeners.length > 0) {
      for (const listener of listeners.splice(0, NOTIFICATIONS_PER_TURN)) listener();
      if (listeners.length > 0) await yieldTurn('leader link: end streams');
    }
  }

  #drop(): void {
    this.#client?.close();
    this.#client = undefined;
  }
}
