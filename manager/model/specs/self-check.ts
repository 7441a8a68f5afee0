// A health check that calls its own service. With several replicas, the name leads only to healthy tasks.

import type { Advice } from '../../../common/api/health/remedies.ts';
import { containersIn } from '../../../common/workloads/tasks/containers.ts';
import { hostsIn } from '../../../common/workloads/tasks/health-check-hosts.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import type { ContainerSpec, ServiceSpec, TaskSpec } from '../../../proto/gen/swarm/specs.ts';
import type { ReadTx } from '../../store/types.ts';
import { hasOneReplica } from './modes.ts';
import { nameOf, networksOf } from './specs.ts';

export function selfCheckWarnings(tx: ReadTx, spec: ServiceSpec | undefined): string[] {
  if (hasOneReplica(spec) && (spec?.autoscale?.max ?? 1) <= 1) return [];
  const networkNameOf = (target: string) => nameOf(tx.get('network', target)?.spec) || target;
  const host = calledName(
    nameOf(spec),
    spec?.task,
    networksOf(spec).map(({ aliases, target }) => [networkNameOf(target), aliases]),
  );
  return host ? [explanation(nameOf(spec), host)] : [];
}

/** For a task that does not pass its health check. */
export function selfCheckAdvice(task: Task, { spec }: Service): Advice | undefined {
  if (hasOneReplica(spec)) return undefined;
  const host = calledName(
    nameOf(spec),
    task.spec,
    task.networks.map(({ aliases, network }) => [nameOf(network?.spec), aliases]),
  );
  return host ? { advice: `${explanation(nameOf(spec), host)}.` } : undefined;
}

function explanation(service: string, host: string): string {
  return `The health check of ${service} calls its own service (${host}). Unless a service has one replica, its name leads only to healthy tasks, so the first task never passes. Call 127.0.0.1 instead`;
}

function calledName(
  service: string,
  task: TaskSpec | undefined,
  networks: readonly [name: string, aliases: readonly string[]][],
): string | undefined {
  const containers = containersIn(task);
  const hosts = new Set(containers.flatMap(({ healthcheck }) => hostsIn(healthcheck?.test ?? [])));
  if (hosts.size === 0) return undefined;
  const local = namesInHostsFile(containers[0]);
  return networks
    .flatMap(([network, aliases]) =>
      [service, ...aliases].flatMap((name) => [name, `${name}.${network}`]),
    )
    .map((name) => name.toLowerCase())
    .find((name) => hosts.has(name) && !local.has(name));
}

function namesInHostsFile({ hostname = '', hosts = [] }: Partial<ContainerSpec> = {}): Set<string> {
  const names = [hostname, ...hostname.split('.', 1), ...hosts.flatMap((line) => line.split(' '))];
  return new Set(names.map((name) => name.toLowerCase()));
}
