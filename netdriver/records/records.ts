import { isIP } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../common/async/clock.ts';
import { TimeSlices } from '../../common/async/time-slices.ts';
import { GrantVerifier, grantKeyOf, readGrant } from '../../common/crypto/grants.ts';
import { errorMessage } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import type { GossipPeer } from '../../proto/gen/swarm/dispatcher.ts';
import { type EndpointGrant, EndpointRecord } from '../../proto/gen/swarm/gossip.ts';
import { RateLimitedLog } from '../base/rate-limited-log.ts';
import type { GossipApi, GossipChange, GossipTable, GossipTableEntry } from '../gossip/types.ts';
import { holdingTheirAddress, withoutConflicts } from './conflicts.ts';
import { type Endpoint, type EndpointEntry, endpointOf, type PeerEntry } from './endpoint.ts';
import { forNames, forNewConnections, type NameHolder } from './new-connections.ts';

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

type Unchecked = Pick<GossipTableEntry, 'owner' | 'value'> & { readonly table: GossipTable };

const TABLES: readonly GossipTable[] = ['endpoints', 'peers'];

/**
 * Gossip's tables as endpoints. Nodes say of themselves what they like; what counts is what a manager
 * assigned, so a row must carry a grant for its owner and its network, and is not there until that
 * has been checked (`verify`). A value is checked once: rows keep their byte arrays.
 */
export class Records {
  readonly #components: Components;
  readonly #known = new WeakMap<Uint8Array, Known>();
  readonly #lastSeen = new Map<string, ReadonlyMap<string, GossipTableEntry>>();
  readonly #rejections: RateLimitedLog;
  #refused = new WeakSet<Uint8Array>();
  #grants = new GrantVerifier([]);
  #dataPaths: ReadonlyMap<string, string> = new Map();
  /** This node: its own grants came from the managers themselves. */
  selfId = '';

  constructor(components: Components) {
    this.#components = components;
    this.#rejections = new RateLimitedLog(components, 'nodeId');
  }

  /**
   * What the managers say: where each node is on the data path, and the public keys, 32 bytes each,
   * that grants may be signed with. True when other rows may count now than before.
   */
  trust(peers: readonly GossipPeer[], grantKeys: readonly Uint8Array[]): boolean {
    const known = peers.filter(({ dataPathAddr }) => isIP(dataPathAddr) !== 0);
    const dataPaths = new Map(known.map(({ nodeId, dataPathAddr }) => [nodeId, dataPathAddr]));
    const grants = new GrantVerifier(grantKeys);
    if (isDeepStrictEqual(dataPaths, this.#dataPaths) && grants.equals(this.#grants)) return false;
    this.#rejections.keep(new Set(peers.map(({ nodeId }) => nodeId)));
    this.#dataPaths = dataPaths;
    this.#grants = grants;
    this.#refused = new WeakSet();
    return true;
  }

  /** Resolves when the rows that changed, or all of them, are checked; undefined when they are. */
  verify(
    networkId: string,
    changes: readonly GossipChange[] = this.#all(networkId),
  ): Promise<void> | undefined {
    const unchecked = changes.flatMap(({ table, owner, value }) =>
      value && owner !== this.selfId && !this.#isChecked(value) ? [{ table, owner, value }] : [],
    );
    return unchecked.length === 0 ? undefined : this.#checkAll(networkId, unchecked);
  }

  #all(networkId: string): GossipChange[] {
    const { gossip } = this.#components;
    return TABLES.flatMap((table) =>
      gossip.rows(networkId, table).map((row) => ({ ...row, table })),
    );
  }

  /** Those that are `serviceDisabled` get no new connections: see `forNewConnections`. */
  endpoints(networkId: string): EndpointEntry[] {
    return forNewConnections(this.lingeringEndpoints(networkId), this.#silent());
  }

  /** The endpoints that have DNS names, including unready tasks. */
  nameHolders(networkId: string): NameHolder[] {
    return forNames(this.lingeringEndpoints(networkId), this.#silent());
  }

  /** As their nodes announced them, also those of silent nodes: who may still be talking. */
  lingeringEndpoints(networkId: string): EndpointEntry[] {
    const rows = this.#lingering(networkId, 'endpoints');
    return withoutConflicts(rows.flatMap((row) => this.#endpointRow(networkId, 'endpoints', row)));
  }

  /**
   * With those of silent nodes: a node whose daemon is away, for an upgrade say, goes on carrying
   * the traffic of its containers.
   */
  peers(networkId: string): PeerEntry[] {
    const rows = this.#lingering(networkId, 'peers');
    return holdingTheirAddress(
      rows.flatMap((row) => this.#endpointRow(networkId, 'peers', row)),
    ).flatMap(({ owner, record: { endpointIp: ip, version } }) => {
      const vtep = this.#dataPaths.get(owner);
      return vtep ? [{ owner, version, ip, vtep }] : [];
    });
  }

  /** The network is no longer here. */
  forget(networkId: string): void {
    for (const table of TABLES) this.#lastSeen.delete(`${networkId} ${table}`);
  }

  #silent(): ReadonlySet<string> {
    const members = this.#components.gossip.members();
    return new Set(members.flatMap(({ nodeId, alive }) => (alive ? [] : [nodeId])));
  }

  /** The rows there are, and those seen last that only hide because their owner is silent. */
  #lingering(networkId: string, table: GossipTable): GossipTableEntry[] {
    const { gossip } = this.#components;
    const name = `${networkId} ${table}`;
    const idOf = ({ owner, key }: GossipTableEntry) => `${owner} ${key}`;
    const seen = new Map(gossip.rows(networkId, table).map((row) => [idOf(row), row]));
    const silent = this.#silent();
    for (const [id, row] of this.#lastSeen.get(name) ?? []) {
      if (!seen.has(id) && silent.has(row.owner)) seen.set(id, row);
    }
    this.#lastSeen.set(name, seen);
    return [...seen.values()];
  }

  #endpointRow(
    networkId: string,
    table: GossipTable,
    { key, owner, value }: GossipTableEntry,
  ): EndpointEntry[] {
    const isOwn = owner === this.selfId;
    if (isOwn && !this.#known.has(value)) this.#takeOwn(table, value);
    const known = this.#known.get(value);
    if (known?.nodeId !== owner || known.networkId !== networkId) return [];
    return isOwn || this.#grants.trusts(known.key) ? [{ key, owner, record: known.endpoint }] : [];
  }

  /** Whoever else is at it meanwhile does not check a row again. */
  async #checkAll(networkId: string, rows: readonly Unchecked[]): Promise<void> {
    const slices = new TimeSlices(this.#components, 'netdriver: grants');
    for (const row of rows) {
      if (!this.#isChecked(row.value)) this.#check(networkId, row);
      if (slices.isUsedUp) await slices.next();
    }
  }

  #isChecked(value: Uint8Array): boolean {
    return this.#known.has(value) || this.#refused.has(value);
  }

  #check(networkId: string, { table, owner, value }: Unchecked): void {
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

  #takeOwn(table: GossipTable, value: Uint8Array): void {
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
function recordOf(table: GossipTable, value: Uint8Array): EndpointRecord {
  return table === 'endpoints'
    ? EndpointRecord.decode(value)
    : EndpointRecord.fromPartial({ grant: Buffer.from(value) });
}
