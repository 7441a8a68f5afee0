import { isDeepStrictEqual } from 'node:util';
import { isIncompatible, runningReleaseOf } from '../../../common/cluster/feature-level.ts';
import { DATA_PATH_LIMITS } from '../../../common/limits/data-path.ts';
import type {
  GossipPeer,
  SessionMessage,
  SessionRequest,
} from '../../../proto/gen/swarm/dispatcher.ts';
import type { Cluster, Node } from '../../../proto/gen/swarm/objects.ts';
import type { WeightedPeer } from '../../../proto/gen/swarm/types.ts';
import { NodeRole } from '../../../proto/gen/swarm/types.ts';
import { trustBundleOf } from '../../access/ca/index.ts';
import type { MemberStatus } from '../../consensus/types.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';
import { espKeys, publicGrantKeys } from './assignments/grant-keys.ts';
import type { PeerList } from './peer-list.ts';
import { validAddresses } from './reports/data-path-condition.ts';

const MANAGER_WEIGHT = 10;

type PeerFields = Pick<SessionMessage, 'gossipPeers' | 'peerListUpdate'>;

/** What every node is told alike, besides the peer list. */
export type SharedContent = Omit<SessionMessage, 'sessionId' | 'node' | keyof PeerFields>;

export function sharedContent(tx: ReadTx, members: readonly MemberStatus[]): SharedContent {
  const cluster = findCluster(tx);
  const names = [...tx.all('node')].flatMap((node) => nameIfIncompatible(node) ?? []).sort();
  return {
    ...(names.length > 0 ? { incompatibleNodes: { names } } : {}),
    managers: weightedManagers(members),
    networkBootstrapKeys: cluster?.networkBootstrapKeys ?? [],
    rootCa: trustBundleOf(cluster?.rootCa),
    vxlanUdpPort: cluster?.vxlanUdpPort ?? 0,
    ...(cluster?.dataPath && { dataPath: cluster.dataPath }),
    clusterId: cluster?.id ?? '',
    grantKeys: publicGrantKeys(cluster),
    espKeys: espKeys(cluster),
  };
}

/** `sent` is the list of the session's previous message. Older agents get the whole list each time. */
export function peerFields(
  { peerListDigest }: SessionRequest,
  list: PeerList,
  sent: PeerList | undefined,
): PeerFields {
  if (!peerListDigest) return { gossipPeers: list.peers };
  const peerListUpdate = sent ? list.updateFrom(sent) : list.updateFromDigest(peerListDigest);
  return { gossipPeers: [], peerListUpdate };
}

/** True when a node learns nothing from its own record: only what it reported itself differs. */
export function isUnchangedForNode(a: Node | undefined, b: Node | undefined): boolean {
  return a === b || isDeepStrictEqual(ordersIn(a), ordersIn(b));
}

function ordersIn(node: Node | undefined): Node | undefined {
  return node && { ...node, meta: undefined, status: undefined, description: undefined };
}

/** True when a change may concern the sessions of all nodes. */
export function affectsAllSessions(change: StoreChange): boolean {
  if (change.kind !== 'node') return change.kind === 'cluster';
  const before = change.type === 'create' ? undefined : sharedPart(oldNode(change));
  const after = change.type === 'remove' ? undefined : sharedPart(change.object);
  return !isDeepStrictEqual(before, after);
}

/** True for the first registration of a node. */
export function addsPeer(change: StoreChange): boolean {
  return change.kind === 'node' && change.type === 'update' && !peerOf(change.old);
}

/** What all sessions are told of a node; undefined if nothing. */
function sharedPart(node: Node) {
  const peer = peerOf(node);
  return peer && [peer, nameIfIncompatible(node)];
}

function nameIfIncompatible(node: Node): string | undefined {
  const release = runningReleaseOf(node);
  return release && isIncompatible(release) ? release.name : undefined;
}

function oldNode(change: StoreChange & { kind: 'node' }): Node {
  return change.type === 'update' ? change.old : change.object;
}

export function findCluster(tx: ReadTx): Cluster | undefined {
  for (const cluster of tx.all('cluster')) return cluster;
  return undefined;
}

function weightedManagers(members: readonly MemberStatus[]): WeightedPeer[] {
  return members
    .filter((member) => member.addr !== '')
    .map(({ nodeId, addr }) => ({ peer: { nodeId, addr }, weight: MANAGER_WEIGHT }))
    .sort((a, b) => (a.peer.nodeId < b.peer.nodeId ? -1 : 1));
}

export function gossipPeers(tx: ReadTx): GossipPeer[] {
  const peers: GossipPeer[] = [];
  for (const node of tx.all('node')) {
    const peer = peerOf(node);
    if (peer) peers.push(peer);
  }
  return peers.sort((a, b) => (a.nodeId < b.nodeId ? -1 : 1));
}

/** Nodes that never registered have no gossip address yet. */
function peerOf(node: Node): GossipPeer | undefined {
  const { gossipPeerId, gossipAddr, dataPathAddr, espNonce, wireguardKey } = node.description ?? {};
  if (!gossipPeerId || !gossipAddr) return undefined;
  const otherAddrs = validAddresses(node.description?.otherAddrs, DATA_PATH_LIMITS.addresses.max);
  return {
    nodeId: node.id,
    peerId: gossipPeerId,
    addr: gossipAddr,
    dataPathAddr: dataPathAddr ?? '',
    isManager: node.role === NodeRole.MANAGER,
    espNonce: espNonce ?? Buffer.alloc(0),
    wireguardKey: wireguardKey ?? Buffer.alloc(0),
    ...(otherAddrs && { otherAddrs }),
    ...(node.fencedTasks && { fencedTasks: node.fencedTasks }),
  };
}
