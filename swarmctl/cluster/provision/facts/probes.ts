import { PROVISION_LIMITS } from '../../../../common/limits/provision.ts';
import type { Address } from './facts.ts';

export const MANAGER_PORT = 2377;
export const GOSSIP_PORT = 7946;
export const DATA_PATH_PORT = 4789;
/** The listener's process name. One may briefly outlive an interrupted run. */
export const PROBE_PROCESS = 'swarmctl-probe';
/** IP packet sizes, in bytes. */
export const SMALL_PACKET = 128;
const COMMON_MTUS = [1280, 1360, 1400, 1420, 1450, 1500];
const JUMBO_MTU = 9000;

export interface Endpoint {
  readonly name: string;
  /** The addresses that it could advertise, best first. `device` is empty for one behind NAT. */
  readonly candidates: readonly Address[];
  readonly tcpPorts: readonly number[];
  readonly isManager: boolean;
  /** A member's daemon holds the ports. */
  readonly isMember: boolean;
  /** Without SSH access, it can only be the target of TCP probes. */
  readonly hasSsh: boolean;
}

export interface Probe {
  readonly from: string;
  readonly to: string;
  /** Undefined lets the kernel choose. */
  readonly source: string | undefined;
  readonly ip: string;
  readonly protocol: 'tcp' | 'udp';
  readonly port: number;
  readonly size: number;
}

export interface ProbeResult extends Probe {
  /** Empty for success. */
  readonly failure: string;
}

/** Each machine probes the managers and its successors on a ring: all pairs, in a small cluster. */
export function planProbes(endpoints: readonly Endpoint[], udpPorts: readonly number[]): Probe[] {
  const { max } = PROVISION_LIMITS.peers;
  const managers = endpoints.filter(({ isManager }) => isManager).slice(0, max);
  const ring = endpoints.filter(({ hasSsh }) => hasSsh);
  return ring.flatMap((from, index) => {
    const successors = [...ring.slice(index + 1), ...ring.slice(0, index)].slice(0, max);
    const targets = [...new Set([...managers, ...successors])].filter((to) => to !== from);
    return targets.flatMap((to) => probesBetween(from, to, udpPorts));
  });
}

function probesBetween(from: Endpoint, to: Endpoint, udpPorts: readonly number[]): Probe[] {
  const isChosen = from.candidates.length === 1 && to.candidates.length === 1;
  const own = isChosen ? from.candidates[0] : undefined;
  return to.candidates.flatMap(({ ip, mtu }) => {
    const path = { from: from.name, to: to.name, ip, source: own?.device ? own.ip : undefined };
    const largest = own ? Math.min(own.mtu, mtu, JUMBO_MTU) : SMALL_PACKET;
    const sizes = [...[SMALL_PACKET, ...COMMON_MTUS].filter((size) => size < largest), largest];
    const tcp = to.tcpPorts.map((port): Probe => ({ ...path, protocol: 'tcp', port, size: 0 }));
    const udp = udpPorts.flatMap((port) =>
      sizes.map((size): Probe => ({ ...path, protocol: 'udp', port, size })),
    );
    return to.hasSsh ? [...tcp, ...udp] : tcp;
  });
}
