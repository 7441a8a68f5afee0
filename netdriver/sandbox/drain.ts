import { type Clock, sleep } from '../../common/async/clock.ts';
import { endsWithin } from '../../common/async/deadline.ts';
import { isLoopback } from '../../common/net/loopback.ts';
import { ipOf } from '../base/ipv4.ts';
import type { Kernel, Netns } from '../kernel/types.ts';
import { subnetIndexOf } from '../overlay/plan.ts';
import type { Sandbox } from './sandbox.ts';

/** Without a new connection for so long, nobody leads any here. */
const QUIET_MS = 200;
/** Connections may also be the container's own, or come from where no balancer decides. */
const DRAIN_TIMEOUT_MS = 3_000;
const BACKEND_POLL_MS = 50;
/** Each poll walks the host's TCP table, so the interval doubles up to the maximum. */
const REQUEST_POLL_MIN_MS = 50;
const REQUEST_POLL_MAX_MS = 500;

type Served = Pick<Sandbox, 'hostnameAddresses' | 'ingress' | 'netns'>;

export interface DrainComponents {
  readonly kernel: Pick<Kernel, 'acceptedConnections' | 'receivedPackets'>;
  readonly clock: Clock;
}

/**
 * Resolves when gossip has brought another backend, or has had `convergenceMs` to do so. The managers stop a
 * task once its replacement runs, and that order can overtake the replacement's gossip entry.
 */
export async function replaced(
  clock: Clock,
  isLastBackend: () => boolean,
  convergenceMs: number,
): Promise<void> {
  for (let waited = 0; waited < convergenceMs && isLastBackend(); waited += BACKEND_POLL_MS) {
    await sleep(clock, BACKEND_POLL_MS);
  }
}

/**
 * Resolves when the balancers, told before, send no more connections to a container: after `convergenceMs` at
 * the earliest, and later while some still come, since a node with too much to do follows late. `followed` is
 * when this node's own have done so; a kernel that is stuck keeps no task from its end.
 */
export async function drained(
  { clock, kernel }: DrainComponents,
  init: {
    readonly netns: Netns;
    /** Its devices on the networks with load balancers. */
    readonly devices: readonly string[];
    readonly convergenceMs: number;
    readonly followed: Promise<unknown>;
  },
): Promise<void> {
  const { devices, followed, netns, convergenceMs } = init;
  await Promise.all([
    sleep(clock, Math.max(0, convergenceMs - QUIET_MS)),
    endsWithin(clock, DRAIN_TIMEOUT_MS, followed),
  ]);
  const count = () => ({
    connections: kernel.acceptedConnections(netns),
    packets: kernel.receivedPackets(netns, devices),
  });
  let before = count();
  for (let waited = 0; waited < DRAIN_TIMEOUT_MS; waited += QUIET_MS) {
    await sleep(clock, QUIET_MS);
    const now = count();
    // Connections through a host port or loopback never cease, and pass none of the devices.
    if (now.connections === before.connections || now.packets === before.packets) return;
    before = now;
  }
}

/**
 * Resolves when no proxy has a connection to a routed port, or after `timeoutMs`. Proxies close their idle
 * connections to a draining task, so those that remain carry requests.
 */
export async function requestsFinished(
  { clock, kernel }: { readonly clock: Clock; readonly kernel: Pick<Kernel, 'connectedPeers'> },
  sandbox: Served,
  timeoutMs: number,
): Promise<void> {
  const deadline = clock.monotonic() + timeoutMs;
  for (let pollMs = REQUEST_POLL_MIN_MS; clock.monotonic() < deadline; pollMs *= 2) {
    if (proxyConnections(kernel, sandbox, routedPortsOf(sandbox)) === 0) return;
    await sleep(clock, Math.min(pollMs, REQUEST_POLL_MAX_MS, deadline - clock.monotonic()));
  }
}

/** See `NetDriverApi.openRequests`. */
export function openRequests(
  kernel: Pick<Kernel, 'tcpConnections' | 'connectedPeers' | 'listeners'>,
  sandbox: Served,
  kind: 'routed' | 'all',
): number {
  const routed = routedPortsOf(sandbox);
  if (kind === 'routed' && routed.length === 0) return 0;
  // The routing mesh has the proxy's address, and keeps idle connections open.
  const published = sandbox.ingress?.config.service?.ingressPorts ?? [];
  const onlyRouted = routed.filter(
    (port) => !published.some(({ targetPort }) => targetPort === port),
  );
  const served =
    kind === 'routed' ? routed : kernel.listeners(sandbox.netns).map(({ port }) => port);
  const busy = kernel
    .tcpConnections(sandbox.netns, 'busy')
    .filter(({ port, peer }) => served.includes(port) && !isLoopback(peer))
    .filter(({ port, peer }) =>
      isProxy(sandbox, peer) ? !onlyRouted.includes(port) : kind === 'all',
    );
  return proxyConnections(kernel, sandbox, onlyRouted) + busy.length;
}

/** See `NetDriverApi.hasPeers`. */
export function hasPeers(
  kernel: Pick<Kernel, 'tcpConnections' | 'listeners'>,
  sandbox: Served,
): boolean {
  const peers = kernel
    .tcpConnections(sandbox.netns, 'all')
    .filter(({ peer }) => !isLoopback(peer) && !isProxy(sandbox, peer));
  const ports = new Set(peers.map(({ port }) => port));
  return ports.size > 0 && kernel.listeners(sandbox.netns).some(({ port }) => ports.has(port));
}

function routedPortsOf({ ingress }: Served): number[] {
  return ingress?.config.service?.routedPorts?.map(({ targetPort }) => targetPort) ?? [];
}

function proxyConnections(
  kernel: Pick<Kernel, 'connectedPeers'>,
  sandbox: Served,
  ports: readonly number[],
): number {
  const { ingress, netns } = sandbox;
  if (!ingress || ports.length === 0) return 0;
  return kernel
    .connectedPeers(netns, [ipOf(ingress.address), ...sandbox.hostnameAddresses], ports)
    .filter((peer) => isProxy(sandbox, peer)).length;
}

function isProxy({ ingress }: Served, peer: string): boolean {
  if (!ingress || peer.includes(':') || peer === ipOf(ingress.address)) return false;
  return subnetIndexOf(ingress.config.network, peer) >= 0;
}
