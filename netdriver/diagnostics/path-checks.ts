import { Semaphore } from '../../common/async/semaphore.ts';
import { overlayMtu } from '../../common/cluster/overlay-mtu.ts';
import { primaryAddressOf } from '../base/dual-stack.ts';
import { ipOf } from '../base/ipv4.ts';
import type { NetworkPaths, PathCheck, ProbeResult } from '../base/types.ts';
import type { GossipApi } from '../gossip/types.ts';
import { balancerName } from '../overlay/balancer-endpoint.ts';
import type { Overlay } from '../overlay/overlay.ts';
import type { Overlays } from '../overlay/overlays.ts';
import { encryptionIn } from '../overlay/tunnels.ts';
import type { Wireguard } from '../overlay/wireguard.ts';
import type { Records } from '../records/records.ts';
import { connectOut } from './connect.ts';
import { tracedNetwork } from './destinations.ts';
import type { EncryptedProbe, EncryptionWatch } from './encryption-watch.ts';
import { type PingComponents, type PingInit, ping } from './ping.ts';

export const SMALL_PACKET_BYTES = 64;
/** Covers delays at both ends: a busy node replies late. */
const TIMEOUT_MS = 500;
const TRIES = 2;
/** The kernel retransmits a SYN after one second, and again after three. */
const TCP_TIMEOUT_MS = 3_500;
/** "tcpmux": unused by load balancers, and by almost all tasks. */
export const UNUSED_PORT = 1;
const AT_ONCE = 32;
/** Loss test: probes to send, losses that are enough to report, and losses that mean no reply at all. */
const [PROBES, LOST, SILENT] = [16, 2, 4] as const;
/** The precision of the path MTU search, in bytes. */
const PRECISION = 8;

export interface PathCheckComponents extends PingComponents {
  readonly gossip: Pick<GossipApi, 'members'>;
  readonly overlays: Overlays;
  readonly records: Records;
  readonly wireguard: Pick<Wireguard, 'agreements'>;
}

/**
 * Probes an overlay (by default the ingress network) to the load balancer of every other node on it, or of
 * the nodes in `only`. Undefined if this node lacks the network or its load balancer.
 */
export async function checkPaths(
  components: PathCheckComponents & { readonly encryptionWatch?: Pick<EncryptionWatch, 'since'> },
  networkId?: string,
  only?: ReadonlySet<string>,
): Promise<NetworkPaths | undefined> {
  const { encryptionWatch, gossip, overlays, records, wireguard } = components;
  const overlay = networkId ? overlays.get(networkId) : overlays.ingress;
  const lines = overlay && linesOf(components, overlay);
  if (!lines) return undefined;
  const { network } = overlay;
  const traced = tracedNetwork(network, overlays);
  const encryption = encryptionIn(network);
  const peers = new Map(records.peers(network.id).map(({ ip, vtep }) => [ip, vtep]));
  const source = overlays.identity?.dataPathAddr ?? '';
  const agreements = encryption === 'wireguard' ? wireguard.agreements() : undefined;
  const alive = new Set(gossip.members().flatMap((one) => (one.alive ? [one.nodeId] : [])));
  const limit = new Semaphore(AT_ONCE);
  const chosen = lines.filter(({ nodeId }) => !only || only.has(nodeId));
  const checking = chosen.map((line) =>
    limit.run(async (): Promise<PathCheck> => {
      const { address, ip, nodeId } = line;
      const measured = await measure(components, line, traced.mtu);
      const destination = encryption ? undefined : peers.get(ip);
      const passes = measured.replyMs !== undefined;
      const since =
        encryption && encryptionWatch?.since({ encryption, nodeId, passes }).toISOString();
      const agreedAt = agreements?.get(nodeId)?.toISOString();
      return {
        ...{ nodeId, address, isAlive: alive.has(nodeId), ...measured },
        ...(destination && { wire: { source, destination } }),
        ...(since && { [passes ? 'encryptedSince' : 'failingSince']: since }),
        ...(agreedAt && { agreedAt }),
      };
    }),
  );
  const balancer = overlay.balancer?.sandbox.netns ?? '';
  return { ...traced, balancer, ways: await Promise.all(checking) };
}

/** The IDs of the other nodes that are alive in gossip; none without an ingress network to probe. */
export function livePeers({
  gossip,
  overlays,
}: Pick<PathCheckComponents, 'gossip' | 'overlays'>): string[] {
  if (!overlays.ingress) return [];
  const self = overlays.identity?.nodeId;
  return gossip
    .members()
    .flatMap(({ alive, nodeId }) => (alive && nodeId !== self ? [nodeId] : []));
}

/** Probes a node over the ingress network. True also if its load balancer is unknown. */
export async function hasDataPath(components: LinesComponents, nodeId: string): Promise<boolean> {
  const line = ingressLine(components, nodeId);
  if (!line) return true;
  const tookMs = await pingWithRetries(components, line, SMALL_PACKET_BYTES);
  return (tookMs ?? (await refusalMs(components, line))) !== undefined;
}

/** Likewise, with a full-size packet. Undefined if nothing is learned. */
export async function probeDataPath(
  components: LinesComponents,
  nodeId: string,
): Promise<ProbeResult | undefined> {
  const { ingress } = components.overlays;
  const line = ingressLine(components, nodeId);
  if (!ingress || !line) return undefined;
  const result = await probeLine(components, line, overlayMtu(ingress.network));
  if (result !== 'silent') return result;
  // Its load balancer may ignore pings, and then nothing is known about large packets.
  return (await refusalMs(components, line)) === undefined ? 'silent' : undefined;
}

/** Sends a full-size packet through an overlay to each of the nodes in `only`. */
export async function probePaths(
  components: LinesComponents,
  networkId: string,
  only: ReadonlySet<string>,
): Promise<Map<string, ProbeResult>> {
  const overlay = components.overlays.get(networkId);
  if (!overlay) return new Map();
  const limit = new Semaphore(AT_ONCE);
  const lines = (linesOf(components, overlay) ?? []).filter(({ nodeId }) => only.has(nodeId));
  const probing = lines.map((line) =>
    limit.run(
      async () =>
        [line.nodeId, await probeLine(components, line, overlayMtu(overlay.network))] as const,
    ),
  );
  return new Map(await Promise.all(probing));
}

/** One packet each way on a healthy path. */
async function probeLine(
  components: PingComponents,
  line: Line,
  mtu: number,
): Promise<ProbeResult> {
  if ((await pingWithRetries(components, line, mtu, true)) !== undefined) return 'passes';
  const smallMs = await pingWithRetries(components, line, SMALL_PACKET_BYTES);
  return smallMs === undefined ? 'silent' : 'drops-large';
}

/** Probes each node that shares an encrypted network with this one. */
export async function tryEncryption(components: LinesComponents): Promise<EncryptedProbe[]> {
  const lines = new Map<string, Line & Pick<EncryptedProbe, 'encryption'>>();
  for (const overlay of components.overlays.list()) {
    const encryption = encryptionIn(overlay.network);
    if (!encryption) continue;
    for (const line of linesOf(components, overlay) ?? []) {
      lines.set(`${encryption} ${line.nodeId}`, { ...line, encryption });
    }
  }
  const limit = new Semaphore(AT_ONCE);
  const trying = [...lines.values()].map(({ encryption, ...line }) =>
    limit.run(async () => {
      const tookMs =
        (await pingWithRetries(components, line, SMALL_PACKET_BYTES)) ??
        (await refusalMs(components, line));
      const passes = tookMs !== undefined;
      return { encryption, nodeId: line.nodeId, passes };
    }),
  );
  return Promise.all(trying);
}

/** The path from an overlay's load balancer on this node to the one on another node. */
interface Line extends Pick<PingInit, 'netns' | 'source' | 'address'> {
  readonly nodeId: string;
  /** As announced by gossip. */
  readonly ip: string;
}

type LinesComponents = PingComponents & Pick<PathCheckComponents, 'overlays' | 'records'>;

function ingressLine(components: LinesComponents, nodeId: string): Line | undefined {
  const { ingress } = components.overlays;
  return ingress && linesOf(components, ingress)?.find((one) => one.nodeId === nodeId);
}

/** Undefined until this node has a load balancer. */
function linesOf(
  { overlays, records }: LinesComponents,
  { balancer, network }: Overlay,
): Line[] | undefined {
  if (!balancer) return undefined;
  const { netns } = balancer.sandbox;
  // With IPv6 the kernel would choose a service VIP as the source, which other nodes have too.
  const source = primaryAddressOf(network, ipOf(balancer.endpoint.address));
  const name = balancerName(network);
  return records
    .lingeringEndpoints(network.id)
    .filter(({ owner, record }) => {
      return owner !== overlays.identity?.nodeId && !record.taskId && record.name === name;
    })
    .map(({ owner, record }) => {
      const ip = record.endpointIp;
      return { nodeId: owner, ip, netns, source, address: primaryAddressOf(network, ip) };
    });
}

async function measure(
  components: PingComponents,
  line: Line,
  mtu: number,
): Promise<Pick<PathCheck, 'replyMs' | 'largest' | 'lost' | 'losesTcp'>> {
  let replyMs = await pingWithRetries(components, line, SMALL_PACKET_BYTES);
  if (replyMs === undefined) {
    replyMs = await refusalMs(components, line);
    if (replyMs === undefined) return {};
    // On a lossy path, the first pings may just have been lost.
    if ((await pingWithRetries(components, line, SMALL_PACKET_BYTES)) === undefined)
      return { replyMs };
  }
  const passes = async (bytes: number) =>
    (await pingWithRetries(components, line, bytes)) !== undefined;
  const largest = await largestPacket(passes, mtu);
  const lost = await lossOf(async () => {
    const { address, netns, source } = line;
    const init = { netns, address, bytes: SMALL_PACKET_BYTES, timeoutMs: 2 * TIMEOUT_MS };
    return (await ping(components, { ...init, ...(source && { source }) })) !== undefined;
  });
  // The TCP probe takes seconds, during which the whole path may have failed.
  const losesTcp = (await isTcpLost(components, line)) && (await passes(SMALL_PACKET_BYTES));
  return { replyMs, largest, ...(lost && { lost }), ...(losesTcp ? { losesTcp } : {}) };
}

/**
 * Whether a connection to an unused port gets no reset. The kernel computes ICMP checksums, but TCP checksums
 * may be offloaded to the NIC, even inside VXLAN.
 */
async function isTcpLost(components: PingComponents, line: Line): Promise<boolean> {
  for (let tries = 0; tries < TRIES; tries++) {
    if ((await knock(components, line, TCP_TIMEOUT_MS)).kind !== 'silent') return false;
  }
  return true;
}

function knock(components: PingComponents, { address, netns, source }: Line, timeoutMs: number) {
  return connectOut(components, netns, { address, source, port: UNUSED_PORT, mark: 0, timeoutMs });
}

/** The round-trip time of a refused connection, for load balancers that ignore pings. */
async function refusalMs(components: PingComponents, line: Line): Promise<number | undefined> {
  const start = components.clock.monotonic();
  const { kind } = await knock(components, line, TIMEOUT_MS);
  return kind === 'refused' ? components.clock.monotonic() - start : undefined;
}

async function pingWithRetries(
  components: PingComponents,
  { address, netns, source }: Line,
  bytes: number,
  ignoresPmtu = false,
): Promise<number | undefined> {
  const init = {
    netns,
    address,
    bytes,
    ignoresPmtu,
    timeoutMs: TIMEOUT_MS,
    ...(source && { source }),
  };
  for (let tries = 0; tries < TRIES; tries++) {
    const tookMs = await ping(components, init);
    if (tookMs !== undefined) return tookMs;
  }
  return undefined;
}

/** Packet loss as `2 of 7`; undefined if all probes or none are lost. */
export async function lossOf(passes: () => Promise<boolean>): Promise<string | undefined> {
  let lost = 0;
  for (let sent = 1; sent <= PROBES && lost < SILENT; sent++) {
    if (!(await passes())) lost++;
    if (lost >= LOST && lost < sent) return `${lost} of ${sent}`;
  }
  return undefined;
}

/** The size in bytes, from `SMALL_PACKET_BYTES` to `most`, of the largest packet that passes. */
export async function largestPacket(
  passes: (bytes: number) => Promise<boolean>,
  most: number,
): Promise<number> {
  if (await passes(most)) return most;
  let [fits, lost] = [SMALL_PACKET_BYTES, most];
  while (lost - fits > PRECISION) {
    const middle = Math.floor((fits + lost) / 2);
    if (await passes(middle)) fits = middle;
    else lost = middle;
  }
  return fits;
}
