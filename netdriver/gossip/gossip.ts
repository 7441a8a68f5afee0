import { Listeners } from '../../common/async/listeners.ts';
import { errorMessage } from '../../common/base/errors.ts';
import type { GossipPeer } from '../../proto/gen/swarm/dispatcher.ts';
import type { SwarmIdentity } from '../base/types.ts';
import { type GossipComponents, GossipSession } from './session.ts';
import type {
  DataPathCheck,
  GossipApi,
  GossipChange,
  GossipMember,
  GossipTable,
  GossipTableEntry,
} from './types.ts';

/**
 * Dissemination by gossipsub, failure detection by SWIM probes, repair by anti-entropy: what
 * memberlist and NetworkDB do for Docker. Listeners outlive memberships; the session is one.
 */
export class Gossip implements GossipApi {
  readonly #components: GossipComponents;
  /** A listener that cannot cope with what a node wrote must not keep it from the others. */
  readonly #onListenerError = (error: unknown): void =>
    this.#components.logger.error({ err: errorMessage(error) }, 'gossip change listener failed');
  readonly #rowListeners = new Listeners<[networkId: string, changes: readonly GossipChange[]]>(
    this.#onListenerError,
  );
  readonly #memberListeners = new Listeners<[nodeId: string, alive: boolean]>(
    this.#onListenerError,
  );
  #hasDataPath: DataPathCheck = async () => true;
  #session: GossipSession | undefined;
  /** Undefined until a manager has told them. */
  #peers: readonly GossipPeer[] | undefined;

  constructor(components: GossipComponents) {
    this.#components = components;
  }

  async start(identity: SwarmIdentity): Promise<void> {
    if (this.#session) throw new Error('gossip is already started');
    const session = new GossipSession(this.#components, {
      identity,
      hasDataPath: (nodeId) => this.#hasDataPath(nodeId),
      events: {
        rows: (networkId, changes) => {
          this.#rowListeners.emit(networkId, changes);
        },
        liveness: (nodeId, alive) => {
          this.#memberListeners.emit(nodeId, alive);
        },
      },
    });
    await session.start();
    this.#session = session;
    if (this.#peers) session.setPeers(this.#peers);
  }

  async stop(options: { leave: boolean } = { leave: true }): Promise<void> {
    const session = this.#session;
    this.#session = undefined;
    if (options.leave) this.#peers = undefined;
    await session?.stop(options);
  }

  setPeers(peers: readonly GossipPeer[], { isRemembered = false } = {}): void {
    if (!isRemembered) this.#peers = peers;
    this.#session?.setPeers(peers, { isRemembered });
  }

  joinNetwork(networkId: string): void {
    this.#active().join(networkId);
  }

  leaveNetwork(networkId: string): void {
    this.#active().leave(networkId);
  }

  synced(networkId: string): Promise<void> {
    return this.#session?.firstSyncs.wait(networkId) ?? Promise.resolve();
  }

  put(networkId: string, table: GossipTable, key: string, value: Uint8Array): void {
    this.#active().put(networkId, table, key, value);
  }

  remove(networkId: string, table: GossipTable, key: string): void {
    this.#active().remove(networkId, table, key);
  }

  expedite(): void {
    this.#session?.expedite();
  }

  rows(networkId: string, table: GossipTable): readonly GossipTableEntry[] {
    return this.#session?.tables.rows(networkId, table) ?? [];
  }

  subscribe(listener: (networkId: string, changes: readonly GossipChange[]) => void): () => void {
    return this.#rowListeners.add(listener);
  }

  networkPeers(networkId: string): readonly { nodeId: string; ip: string }[] {
    return this.#session?.networkPeers(networkId) ?? [];
  }

  checkDataPathWith(check: DataPathCheck): void {
    this.#hasDataPath = check;
  }

  warnings(): readonly string[] {
    return this.#session?.warnings() ?? [];
  }

  members(): readonly GossipMember[] {
    const session = this.#session;
    if (!session) return [];
    return [{ nodeId: session.identity.nodeId, alive: true }, ...session.members()];
  }

  onMembers(listener: (nodeId: string, alive: boolean) => void): () => void {
    return this.#memberListeners.add(listener);
  }

  #active(): GossipSession {
    if (!this.#session) throw new Error('gossip is not started');
    return this.#session;
  }
}
