import { FINDING_LIMITS } from '../../../../common/limits/findings.ts';
import { isLoopback } from '../../../../common/net/loopback.ts';
import { EPHEMERAL_PORT_MIN, openedPorts } from '../../../../common/workloads/tasks/listening.ts';
import type { Listener } from '../../../../netdriver/index.ts';
import type { ListenStatus } from '../../../../proto/gen/swarm/types.ts';

export interface Sample {
  /** The watched target ports. */
  readonly targets: readonly string[];
  readonly sockets: readonly Listener[];
  /** On the host network, the other sockets are not the task's. */
  readonly isHostNetwork: boolean;
  readonly isPaused: boolean;
  readonly uptimeMs: number;
}

/** A task's status after one look at its sockets. */
export function nextListenStatus(last: ListenStatus | undefined, sample: Sample): ListenStatus {
  const { targets, sockets, isHostNetwork, isPaused, uptimeMs } = sample;
  const reachable = new Set(sockets.filter(({ address }) => !isLoopback(address)).map(portOf));
  const open = targets.filter((port) => reachable.has(port));
  const closed = targets.filter((port) => !reachable.has(port));
  const opened = openedPorts(last);
  const candidates = sockets
    .filter((socket) => !isHostNetwork && closed.some((port) => mayBeMeant(socket, port)))
    .sort((a, b) => a.port - b.port)
    .map(portOf);
  const bound = new Set(sockets.map(portOf));
  // The first sample may be of a container that has run for months.
  const hasOpenedPort = last !== undefined && open.some((port) => !opened.includes(port));
  return {
    open,
    closed,
    lost: closed.filter((port) => opened.includes(port)),
    loopback: closed.filter((port) => bound.has(port)),
    unpublished: [...new Set(candidates)]
      .filter((port) => reachable.has(port) && !targets.includes(port))
      .slice(0, FINDING_LIMITS.unpublishedPorts.max),
    isPaused,
    startupMs: hasOpenedPort ? Math.round(uptimeMs) : (last?.startupMs ?? 0),
  };
}

/** An unconnected UDP socket may be a client's, so it must resemble the closed port. */
function mayBeMeant({ protocol, port }: Listener, closed: string): boolean {
  if (protocol === 'tcp' || closed === `${port}/tcp`) return true;
  return closed.endsWith('/udp') && port < EPHEMERAL_PORT_MIN;
}

export function portOf({ port, protocol }: Listener): string {
  return `${port}/${protocol}`;
}
