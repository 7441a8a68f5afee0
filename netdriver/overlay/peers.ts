import type { Steps } from '../../common/async/time-slices.ts';
import { addressesOf } from '../base/dual-stack.ts';
import { ipOf, macOf } from '../base/ipv4.ts';
import { eachOf, inChunks } from '../base/steps.ts';
import type { NetworkConfig } from '../base/types.ts';
import type { LinkOp, PeerEntries } from '../kernel/types.ts';
import type { PeerEntry } from '../records/endpoint.ts';
import { deviceNames, segmentIndexOf, segmentsOf, subnetIndexOf, type Topology } from './plan.ts';

/** Forwarding state by device, as sets: `ip mac` and `mac vtep`. */
export interface PeerState {
  readonly neighbours: ReadonlySet<string>;
  readonly fdb: ReadonlySet<string>;
}

const ENTRIES_PER_STEP = 2_000;

export const NO_PEERS: PeerState = { neighbours: new Set(), fdb: new Set() };

/**
 * The VTEP of each remote address, from the rows of all nodes. An address has one owner: an
 * endpoint of this node before any row, then the latest assignment. So an address that moved to
 * another node works as soon as its new row is here, whether or not the old one is gone.
 */
export function locatePeers(
  network: Pick<NetworkConfig, 'subnets' | 'isOverIpv6'>,
  rows: readonly PeerEntry[],
  local: { nodeId: string; addresses: ReadonlySet<string> },
): Map<string, string> {
  const latest = new Map<string, PeerEntry>();
  for (const row of rows) {
    const { ip } = row;
    if (row.owner === local.nodeId || local.addresses.has(ip)) continue;
    if (subnetIndexOf(network, ip) < 0) continue;
    // The kernel would refuse the entry. Managers let no such node in, but may know one from before.
    if (row.vtep.includes(':') !== (network.isOverIpv6 ?? false)) continue;
    const other = latest.get(ip);
    if (!other || isLater(row, other)) latest.set(ip, row);
  }
  return new Map([...latest].map(([ip, { vtep }]) => [ip, vtep]));
}

/** What the VXLAN devices need to reach these addresses, each at its VTEP. */
export function peerState(
  network: Topology,
  vteps: Iterable<readonly [ip: string, vtep: string]>,
): PeerState {
  const neighbours = new Set<string>();
  const fdb = new Set<string>();
  for (const [ip, vtep] of vteps) {
    const mac = macOf(ip);
    const { bridge, vxlan } = deviceNames(segmentIndexOf(network, ip), network);
    // The bridge leads from one subnet to another, and believes no answer that comes by VXLAN.
    const asking = segmentsOf(network).length > 1 ? [vxlan, bridge] : [vxlan];
    for (const address of addressesOf(network, ip)) {
      for (const dev of asking) neighbours.add(`${dev} ${ipOf(address)} ${mac}`);
    }
    fdb.add(`${vxlan} ${mac} ${vtep}`);
  }
  return { neighbours, fdb };
}

/** The operations from the entries of some devices, by name, to the state for `vteps`. */
export function* peerDifferences(
  network: Topology,
  present: ReadonlyMap<string, PeerEntries>,
  vteps: ReadonlyMap<string, string>,
): Steps<LinkOp[]> {
  const unmatched = { neighbours: new Map<string, string>(), fdb: new Map<string, string>() };
  for (const [dev, { neighbours, fdb }] of present) {
    const note = (kind: keyof PeerState, key: string, value: string) =>
      unmatched[kind].set(`${dev} ${key}`, `${dev} ${key} ${value}`);
    yield* eachOf(neighbours, ({ ip, mac }) => note('neighbours', ip, mac), ENTRIES_PER_STEP);
    yield* eachOf(fdb, ({ mac, vtep }) => note('fdb', mac, vtep), ENTRIES_PER_STEP);
  }
  const ops: LinkOp[] = [];
  yield* inChunks(vteps, (chunk) => {
    const wanted = peerState(network, chunk);
    const matching = (kind: keyof PeerState) =>
      new Set([...wanted[kind]].flatMap((entry) => take(unmatched[kind], keyOf(entry)) ?? []));
    ops.push(...peerOps({ neighbours: matching('neighbours'), fdb: matching('fdb') }, wanted));
  });
  const stale = {
    neighbours: new Set(unmatched.neighbours.values()),
    fdb: new Set(unmatched.fdb.values()),
  };
  return [...peerOps(stale, NO_PEERS), ...ops];
}

function take(entries: Map<string, string>, key: string): string | undefined {
  const entry = entries.get(key);
  entries.delete(key);
  return entry;
}

/**
 * The operations between two states. Removals come first and are only taken for keys that have no
 * successor: setting an entry replaces the one with the same key.
 */
export function peerOps(old: PeerState, next: PeerState): LinkOp[] {
  const keysOf = (set: ReadonlySet<string>) => new Set([...set].map(keyOf));
  const [nextNeighbours, nextFdb] = [keysOf(next.neighbours), keysOf(next.fdb)];
  const gone = (from: ReadonlySet<string>, keys: ReadonlySet<string>) =>
    [...from].filter((entry) => !keys.has(keyOf(entry)));
  const fresh = (from: ReadonlySet<string>, to: ReadonlySet<string>) =>
    [...to].filter((entry) => !from.has(entry));
  return [
    ...gone(old.neighbours, nextNeighbours).map((entry): LinkOp => {
      const [dev, ip] = fields(entry);
      return { op: 'del-neighbour', dev, ip };
    }),
    ...gone(old.fdb, nextFdb).map((entry): LinkOp => {
      const [dev, mac, vtep] = fields(entry);
      return { op: 'del-fdb', dev, mac, vtep };
    }),
    ...fresh(old.neighbours, next.neighbours).map((entry): LinkOp => {
      const [dev, ip, mac] = fields(entry);
      return { op: 'set-neighbour', dev, ip, mac };
    }),
    ...fresh(old.fdb, next.fdb).map((entry): LinkOp => {
      const [dev, mac, vtep] = fields(entry);
      return { op: 'set-fdb', dev, mac, vtep };
    }),
  ];
}

/** Equal ones are ordered by owner, so that every node believes the same one. */
function isLater(row: PeerEntry, other: PeerEntry): boolean {
  return row.version > other.version || (row.version === other.version && row.owner > other.owner);
}

function keyOf(entry: string): string {
  return entry.slice(0, entry.lastIndexOf(' '));
}

function fields(entry: string): [string, string, string] {
  return entry.split(' ') as [string, string, string];
}
