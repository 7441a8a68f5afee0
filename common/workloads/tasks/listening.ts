// The ports that agents watch, and the meaning of their reports. A port is written `80/tcp`.

import type { ListenWait } from '../../../proto/gen/swarm/objects.ts';
import type { EndpointSpec } from '../../../proto/gen/swarm/specs.ts';
import {
  type ListenStatus,
  PortConfig,
  PortConfig_Protocol as Protocol,
} from '../../../proto/gen/swarm/types.ts';
import { isRouted, routedPortsOf } from '../../edge/routed-ports.ts';
import { FINDING_LIMITS } from '../../limits/findings.ts';

/** The start of Linux's default `ip_local_port_range`. */
export const EPHEMERAL_PORT_MIN = 32_768;

/** All tasks of a service share their spec, which can have thousands of ports. */
const watched = new WeakMap<EndpointSpec, readonly PortConfig[]>();

const routedPorts = new WeakSet<PortConfig>();

export function targetOf({ targetPort, protocol }: PortConfig): string {
  return `${targetPort}/${Protocol[protocol]?.toLowerCase()}`;
}

/**
 * The routed ports, and the published TCP and UDP ports without ranges: servers open those on demand (RTP,
 * passive FTP).
 */
export function watchedPorts(spec: EndpointSpec | undefined): readonly PortConfig[] {
  if (!spec || (spec.ports.length === 0 && !isRouted(spec))) return [];
  const known = watched.get(spec);
  if (known) return known;
  const targets = new Set(spec.ports.map(targetOf));
  const published = spec.ports.filter(
    (port) => port.protocol !== Protocol.SCTP && !isInRange(port, targets),
  );
  const ports = [...routedPortsOf(spec).map(routedPort), ...published].slice(
    0,
    FINDING_LIMITS.watchedPorts.max,
  );
  watched.set(spec, ports);
  return ports;
}

/** Whether one of `watchedPorts` stands for a route. It has no published number. */
export function isRoutedPort(port: PortConfig): boolean {
  return routedPorts.has(port);
}

function routedPort(targetPort: number): PortConfig {
  const port = PortConfig.fromPartial({ protocol: Protocol.TCP, targetPort });
  routedPorts.add(port);
  return port;
}

function isInRange(port: PortConfig, targets: ReadonlySet<string>): boolean {
  const { max } = FINDING_LIMITS.watchedRange;
  let length = 1;
  for (const step of [-1, 1]) {
    for (let targetPort = port.targetPort + step; length <= max; targetPort += step) {
      if (!targets.has(targetOf({ ...port, targetPort }))) break;
      length++;
    }
  }
  return length > max;
}

/** A port that was never open does not count while another is: many services publish a spare one. */
export function isListening({ open, lost, isPaused }: ListenStatus): boolean {
  return open.length > 0 && lost.length === 0 && !isPaused;
}

/** Such a wait never fails its task. Agents before 0.5.0 skip it. */
export function isForAnyPort(wait: ListenWait | undefined): boolean {
  return wait?.ports.length === 0;
}

/** The published ports on which the task has listened at some time. */
export function openedPorts(status: ListenStatus | undefined): string[] {
  return status ? [...status.open, ...status.lost] : [];
}

/** `listening on 81/tcp, 80/tcp (loopback only)`. */
export function listeningText({ open, unpublished, loopback }: ListenStatus): string {
  const ports = [...open, ...unpublished, ...loopback.map((port) => `${port} (loopback only)`)];
  return ports.length > 0 ? `listening on ${ports.join(', ')}` : 'no listening port was found';
}
