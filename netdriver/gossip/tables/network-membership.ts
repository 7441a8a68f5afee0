import { MemberState } from '../../../proto/gen/swarm/gossip.ts';
import { ANNOUNCEMENT_BYTES_MAX, BLOCKED_PEERS_MAX, NETWORKS_MAX } from '../constants.ts';
import { type Buckets, HashTree } from './hash-tree.ts';
import { contentOf, type Keyring } from './keyring.ts';

/** A node's signed list of its networks. */
export interface Announcement {
  readonly nodeId: string;
  readonly version: number;
  /** For each of its networks, the lowest valid version of its entries. */
  readonly networks: ReadonlyMap<string, number>;
  /** Live peers that it reaches only by a fallback path. */
  readonly blocked: readonly string[];
  /** The wire form, with the node's signature. */
  readonly sealed: Buffer;
}

export function sealAnnouncement(
  keyring: Keyring,
  said: Omit<Announcement, 'sealed'>,
): Announcement {
  const networks = [...said.networks].map(([networkId, since]) => ({ networkId, since }));
  const content = MemberState.encode({ ...said, networks, blocked: [...said.blocked] }).finish();
  return { ...said, sealed: keyring.seal('member', content) };
}

/** Throws if the announcement is malformed. Does not verify the signature. */
export function openAnnouncement(sealed: Uint8Array): Announcement {
  // Announcements are forwarded in every sync.
  if (sealed.length > ANNOUNCEMENT_BYTES_MAX)
    throw new Error('membership announcement is too long');
  const own = Buffer.from(new Uint8Array(sealed).buffer);
  const { blocked, nodeId, version, networks } = MemberState.decode(contentOf(own));
  if (networks.length > NETWORKS_MAX) throw new Error(`too many networks: ${networks.length}`);
  const since = new Map(networks.map((network) => [network.networkId, network.since]));
  return {
    nodeId,
    version,
    networks: since,
    blocked: blocked.slice(0, BLOCKED_PEERS_MAX),
    sealed: own,
  };
}

/** Which nodes are on which networks, from each node's latest announcement. */
export class NetworkMembership {
  readonly tree = new HashTree();
  readonly #statements = new Map<string, Announcement>();
  #revision = 0;

  /** Increases when any node's set of networks changes. */
  get revision(): number {
    return this.#revision;
  }

  get all(): readonly Announcement[] {
    return [...this.#statements.values()];
  }

  inBuckets(buckets: Buckets): Announcement[] {
    return this.tree.owners(buckets).flatMap(({ owner }) => this.#statements.get(owner) ?? []);
  }

  get(nodeId: string): Announcement | undefined {
    return this.#statements.get(nodeId);
  }

  isNews({ nodeId, version }: Announcement): boolean {
    return version > (this.#statements.get(nodeId)?.version ?? 0);
  }

  set(statement: Announcement): void {
    const { networks, nodeId, sealed } = statement;
    const before = this.#statements.get(nodeId);
    if (before) this.tree.remove(nodeId, before.sealed);
    this.tree.add(nodeId, sealed);
    this.#statements.set(nodeId, statement);
    const isSame =
      before?.networks.size === networks.size &&
      [...networks.keys()].every((networkId) => before.networks.has(networkId));
    if (!isSame) this.#revision += 1;
  }

  /** The nodes that have the network. */
  of(networkId: string): string[] {
    return this.all.filter((said) => said.networks.has(networkId)).map((said) => said.nodeId);
  }

  /**
   * The lowest valid version of the node's entries on the network. Older entries are void even if correctly
   * signed.
   */
  validFrom(nodeId: string, networkId: string): number {
    const said = this.#statements.get(nodeId);
    return said?.networks.get(networkId) ?? said?.version ?? 0;
  }

  forget(nodeId: string): void {
    const before = this.#statements.get(nodeId);
    if (!before) return;
    this.tree.remove(nodeId, before.sealed);
    this.#statements.delete(nodeId);
    this.#revision += 1;
  }
}
