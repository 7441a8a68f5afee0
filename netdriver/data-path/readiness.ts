import { createSocket } from 'node:dgram';
import { Semaphore } from '../../common/async/semaphore.ts';
import { DataPathObstacle } from '../../proto/gen/swarm/data_path.ts';
import type { GossipPeer } from '../../proto/gen/swarm/dispatcher.ts';
import { WIREGUARD_NETNS } from '../base/names.ts';
import { type PathCheckComponents, probePaths } from '../diagnostics/path-checks.ts';
import { anyOf, ping } from '../diagnostics/ping.ts';
import { HOST } from '../kernel/types.ts';
import { PROBE, sourcesOf } from './filter-rules.ts';
import type { MemberFilter } from './member-filter.ts';

const PING = { bytes: 64, timeoutMs: 2_000 };
const AT_ONCE = 64;

export interface ReadinessComponents extends Omit<PathCheckComponents, 'wireguard'> {
  readonly filter: MemberFilter;
}

/** The nodes that the next mode would cut this one off from. */
export interface Obstacle {
  readonly obstacle: DataPathObstacle;
  readonly peerIds: readonly string[];
}

/**
 * Sends every peer a probe to `port`, and returns those whose probes have not arrived. A handshake does not
 * prove that the port is open: its two ends use the same port, which opens a stateful firewall for a while.
 */
export async function checkPort(
  components: ReadinessComponents,
  port: number,
): Promise<Obstacle | undefined> {
  const { filter } = components;
  const peers = livePeers(components);
  await sendProbes(components, peers, port);
  const unclaimed = new Set(filter.probedBy);
  const silent = peers.filter(
    (peer) => sourcesOf(peer, filter.family).filter((ip) => unclaimed.delete(ip)).length === 0,
  );
  // Behind NAT, a node's probes come from an address that is nobody's.
  return unclaimed.size >= silent.length
    ? undefined
    : obstacleOf(DataPathObstacle.PORT_BLOCKED, silent);
}

/** Pings every peer through WireGuard. */
export async function checkHandshakes(
  components: ReadinessComponents,
): Promise<Obstacle | undefined> {
  const limit = new Semaphore(AT_ONCE);
  const trying = livePeers(components).map((peer) =>
    limit.run(async () => {
      const init = { ...PING, netns: WIREGUARD_NETNS, address: peer.dataPathAddr };
      return (await ping(components, init)) === undefined ? [peer] : [];
    }),
  );
  return obstacleOf(DataPathObstacle.NO_HANDSHAKE, (await Promise.all(trying)).flat());
}

/**
 * Tells whether a member is among the non-members that send VXLAN: its replies stop while their pings are
 * dropped. Other traffic passes meanwhile.
 */
export async function checkSources(components: ReadinessComponents): Promise<Obstacle | undefined> {
  const { filter, overlays } = components;
  const peers = livePeers(components);
  const answering = async (among: readonly GossipPeer[]) => {
    const ids = new Set(among.map(({ nodeId }) => nodeId));
    const all = overlays.ingress ? [overlays.ingress] : overlays.list();
    const results = await Promise.all(
      all.map((one) => probePaths(components, one.network.id, ids)),
    );
    const answers = (id: string) => results.some((one) => (one.get(id) ?? 'silent') !== 'silent');
    return among.filter(({ nodeId }) => answers(nodeId));
  };
  const before = await answering(peers);
  if (filter.senders.length === 0) return undefined;
  const still = new Set(await filter.withoutPings(() => answering(before)));
  const cutOff = before.filter((peer) => !still.has(peer));
  return obstacleOf(DataPathObstacle.UNKNOWN_SOURCE, cutOff);
}

function livePeers({ filter, gossip, overlays }: ReadinessComponents): GossipPeer[] {
  const alive = new Set(gossip.members().flatMap((one) => (one.alive ? [one.nodeId] : [])));
  return filter.peers.filter(
    ({ dataPathAddr, nodeId }) =>
      dataPathAddr !== '' && alive.has(nodeId) && nodeId !== overlays.identity?.nodeId,
  );
}

async function sendProbes(
  { kernel }: ReadinessComponents,
  peers: readonly GossipPeer[],
  port: number,
): Promise<void> {
  const address = anyOf(peers[0]?.dataPathAddr ?? '');
  const { fd } = kernel.openSocket(HOST, { protocol: 'udp', address, port: 0 });
  const socket = createSocket(address === '::' ? 'udp6' : 'udp4').on('error', () => {});
  try {
    await new Promise<void>((resolve) => socket.bind({ fd }, resolve));
    // A probe that cannot be sent shows as missing at its peer.
    for (const { dataPathAddr } of peers) {
      await new Promise((resolve) => socket.send(PROBE, port, dataPathAddr, resolve));
    }
  } finally {
    socket.close();
  }
}

function obstacleOf(
  obstacle: DataPathObstacle,
  peers: readonly GossipPeer[],
): Obstacle | undefined {
  return peers.length > 0 ? { obstacle, peerIds: peers.map(({ nodeId }) => nodeId) } : undefined;
}
