import { isIP } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../common/async/clock.ts';
import { TimeSlices } from '../../common/async/time-slices.ts';
import { errorMessage } from '../../common/base/errors.ts';
import type { Logger } from '../../common/log/logger.ts';
import { GrantVerifier, grantKeyOf, readGrant } from '../../common/system/crypto/grants.ts';
import type { GossipPeer } from '../../proto/gen/swarm/dispatcher.ts';
import { type EndpointGrant, EndpointRecord } from '../../proto/gen/swarm/gossip.ts';
import { RateLimitedLog } from '../base/rate-limited-log.ts';
import type { GossipApi, GossipChange, RecordTable } from '../gossip/types.ts';
import { type Endpoint, type EndpointEntry, endpointOf, type PeerEntry } from './endpoint.ts';
import { NetworkRecords, type StoredEntry, TABLES } from './network-records.ts';

interface Components {
  readonly gossip: Pick<GossipApi, 'rows' | 'members'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Known {
  readonly endpoint: Endpoint;
  /** Who and where the grant is for. */
  readonly nodeId: string;
  readonly networkId: string;
  /** What it is signed with. */
  readonly key: string;
}

/**
 * Gossip's tables as endpoints. Nodes say of themselves what they like; what counts is what a manager
 * assigned, so a row must carry a grant for its owner and its network, and is not there until that
 * has been checked (`verify`). A value is checked once: rows keep their byte arrays.
 */
export class Records {
  readonly #components: Components;
  readonly #known = new WeakMap<Uint8Array, Known>();
  readonly #networks = new Map<string, NetworkRecords>();
  readonly #rejections: RateLimitedLog;
  #refused = new WeakSet<Uint8Array>();
  #grants = new GrantVerifier([]);
  #dataPaths: ReadonlyMap<string, string> = new Map();
  /** The tasks whose grants the managers have revoked. */
  #fenced: ReadonlySet<string> = new Set();
  /** Undefined after a change that a node's silence may have caused. */
  #silent: ReadonlySet<string> | undefined;
  /** This node: its own grants came from the managers themselves. */
  selfId = '';

  constructor(components: Components) {
    this.#components = components;
    this.#rejections = new RateLimitedLog(components, 'nodeId');
  }

  /**
   * What the managers say: where each node is on the data path, and the public keys, 32 bytes each,
   * that grants may be signed with. Returns what changed; after `keys`, all entries must be verified again.
   */
  trust(
    peers: readonly GossipPeer[],
    grantKeys: readonly Uint8Array[],
  ): 'keys' | 'nodes' | undefined {
    const known = peers.filter(({ dataPathAddr }) => isIP(dataPathAddr) !== 0);
    const dataPaths = new Map(known.map(({ nodeId, dataPathAddr }) => [nodeId, dataPathAddr]));
    const grants = new GrantVerifier(grantKeys);
    const fenced = new Set(peers.flatMap(({ fencedTasks }) => fencedTasks?.ids ?? []));
    const hasSameGrants = grants.equals(this.#grants) && isDeepStrictEqual(fenced, this.#fenced);
    if (hasSameGrants && isDeepStrictEqual(dataPaths, this.#dataPaths)) return undefined;
    this.#rejections.keep(new Set(peers.map(({ nodeId }) => nodeId)));
    this.#dataPaths = dataPaths;
    if (hasSameGrants) return 'nodes';
    this.#grants = grants;
    this.#fenced = fenced;
    this.#refused = new WeakSet();
    return 'keys';
  }

  /**
   * Takes in `changes`, or compares with all of gossip's entries if omitted. Resolves when they are verified;
   * undefined if they already are.
   */
  verify(networkId: string, changes?: readonly GossipChange[]): Promise<void> | undefined {
    const { gossip } = this.#components;
    const network = this.of(networkId);
    this.#silent = undefined;
    const entries = changes
      ? network.change(changes)
      : TABLES.flatMap((table) => network.replace(table, gossip.rows(networkId, table)));
    // Promptly, or a withdrawn entry would linger if its owner fell silent before the next read.
    queueMicrotask(() => network.settle());
    const isOwn = ({ owner }: StoredEntry) => owner === this.selfId;
    for (const own of entries.filter(isOwn)) network.admit(own, this.#endpointOf(networkId, own));
    const others = entries.filter((entry) => !isOwn(entry));
    return others.length === 0 ? undefined : this.#admitAll(networkId, network, others);
  }

  /** The same object until `forget`. */
  of(networkId: string): NetworkRecords {
    const network =
      this.#networks.get(networkId) ??
      new NetworkRecords({ silent: () => this.#silentNodes(), dataPaths: () => this.#dataPaths });
    this.#networks.set(networkId, network);
    return network;
  }

  /** `NetworkRecords.endpoints` of the whole network, for inspection. */
  endpoints(networkId: string): EndpointEntry[] {
    const network = this.of(networkId);
    return [...network.keys('endpoints')].flatMap((group) => network.endpoints(group));
  }

  /** `NetworkRecords.lingering` of the whole network, for diagnostics. */
  lingeringEndpoints(networkId: string): EndpointEntry[] {
    const network = this.of(networkId);
    return [...network.keys('endpoints')].flatMap((group) => network.lingering(group));
  }

  /** `NetworkRecords.peers` of the whole network, for inspection and diagnostics. */
  peers(networkId: string): PeerEntry[] {
    const network = this.of(networkId);
    return [...network.keys('peers')].flatMap((ip) => network.peers(ip));
  }

  /** The network is no longer here. */
  forget(networkId: string): void {
    this.#networks.delete(networkId);
  }

  #silentNodes(): ReadonlySet<string> {
    this.#silent ??= new Set(
      this.#components.gossip
        .members()
        .filter(({ alive }) => !alive)
        .map(({ nodeId }) => nodeId),
    );
    return this.#silent;
  }

  async #admitAll(
    networkId: string,
    network: NetworkRecords,
    entries: readonly StoredEntry[],
  ): Promise<void> {
    const slices = new TimeSlices(this.#components, 'netdriver: grants');
    for (const entry of entries) {
      if (slices.isUsedUp) await slices.next();
      network.admit(entry, this.#endpointOf(networkId, entry));
    }
  }

  /** Undefined unless the entry has a trusted grant for its owner and network. */
  #endpointOf(networkId: string, entry: StoredEntry): Endpoint | undefined {
    const { table, owner, value } = entry;
    const isOwn = owner === this.selfId;
    if (!this.#known.has(value)) {
      if (isOwn) this.#takeOwn(table, value);
      else if (!this.#refused.has(value)) this.#check(networkId, entry);
    }
    const known = this.#known.get(value);
    if (known?.nodeId !== owner || known.networkId !== networkId) return undefined;
    if (this.#fenced.has(known.endpoint.taskId)) return undefined;
    return isOwn || this.#grants.trusts(known.key) ? known.endpoint : undefined;
  }

  #check(networkId: string, { table, owner, value }: StoredEntry): void {
    try {
      const record = recordOf(table, value);
      const grant = this.#grants.open(record.grant);
      if (grant.nodeId !== owner) throw new Error('its grant is for another node');
      if (grant.networkId !== networkId) throw new Error('its grant is for another network');
      this.#remember(value, record, grant);
    } catch (error) {
      this.#refused.add(value);
      this.#rejections.add(owner, `endpoint record: ${errorMessage(error)}`);
    }
  }

  #takeOwn(table: RecordTable, value: Uint8Array): void {
    try {
      const record = recordOf(table, value);
      this.#remember(value, record, readGrant(record.grant));
    } catch (error) {
      this.#rejections.add(this.selfId, `endpoint record: ${errorMessage(error)}`);
    }
  }

  #remember(value: Uint8Array, record: EndpointRecord, grant: EndpointGrant): void {
    const { nodeId, networkId } = grant;
    const key = grantKeyOf(record.grant);
    this.#known.set(value, { endpoint: endpointOf(grant, record), nodeId, networkId, key });
  }
}

/** The value of a row in `peers` is the grant alone. */
function recordOf(table: RecordTable, value: Uint8Array): EndpointRecord {
  return table === 'endpoints'
    ? EndpointRecord.decode(value)
    : EndpointRecord.fromPartial({ grant: Buffer.from(value) });
}
