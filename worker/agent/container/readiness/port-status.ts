import { isIngressPort } from '../../../../common/edge/published-ports.ts';
import type { Task } from '../../../../proto/gen/swarm/objects.ts';
import {
  type PortConfig,
  type PortStatus,
  PortConfig_Protocol as Protocol,
} from '../../../../proto/gen/swarm/types.ts';
import type { Container } from '../../../engine/types.ts';

/** The task's host-mode ports as they came to be on this node; undefined without any. */
export function portStatus(task: Task, container: Container): PortStatus | undefined {
  const wanted = (task.endpoint?.ports ?? []).filter((port) => !isIngressPort(port));
  if (wanted.length === 0) return undefined;
  const hostPorts = hostPortsOf(container);
  // An allow list changes while the task runs, so only the service shows it.
  return { ports: wanted.flatMap(({ allow: _, ...port }) => bound(port, container, hostPorts)) };
}

/** By `<container port>/<protocol>`, in the order of the bindings. */
type HostPorts = ReadonlyMap<string, ReadonlySet<number>>;

function hostPortsOf({ ports }: Container): HostPorts {
  const found = new Map<string, Set<number>>();
  for (const { containerPort, hostPort, protocol } of ports) {
    const key = `${containerPort}/${protocol}`;
    found.set(key, (found.get(key) ?? new Set<number>()).add(hostPort));
  }
  return found;
}

function bound(port: PortConfig, container: Container, hostPorts: HostPorts): PortConfig[] {
  if (container.hostConfig.NetworkMode === 'host') {
    // Nothing leads there: the task listens on the node itself.
    return container.state.status === 'running'
      ? [{ ...port, publishedPort: port.targetPort }]
      : [];
  }
  const protocol = (Protocol[port.protocol] ?? 'TCP').toLowerCase();
  const bound = hostPorts.get(`${port.targetPort}/${protocol}`);
  const [first = 0] = bound ?? [];
  const publishedPort = port.publishedPort || first;
  return bound?.has(publishedPort) ? [{ ...port, publishedPort }] : [];
}
