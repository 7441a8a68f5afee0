import { isIngressPort } from '../../../common/edge/published-ports.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';

export type Mode = 'replicated' | 'global' | 'replicatedJob' | 'globalJob';

export function modeOf(service: Pick<Service, 'spec'>): Mode {
  return service.spec?.mode?.$case ?? 'replicated';
}

export function isJob(service: Pick<Service, 'spec'>): boolean {
  const mode = modeOf(service);
  return mode === 'replicatedJob' || mode === 'globalJob';
}

/** What the tasks of a service are meant for once they may start. */
export function targetStateOf(service: Service): TaskState {
  return isJob(service) ? TaskState.COMPLETE : TaskState.RUNNING;
}

export function hasHostPorts({ spec }: Pick<Service, 'spec'>): boolean {
  return (
    spec?.endpoint?.ports.some((port) => !isIngressPort(port) && port.publishedPort !== 0) ?? false
  );
}

export function isGlobal(service: Service): boolean {
  const mode = modeOf(service);
  return mode === 'global' || mode === 'globalJob';
}

/** Undefined for global services and jobs. */
export function replicasOf(spec: ServiceSpec | undefined): number | undefined {
  return spec?.mode?.$case === 'replicated' ? spec.mode.replicated.replicas : undefined;
}

/** Whether clients outside the swarm reach it, by a route or a published port. */
export function hasClients(spec: Service['spec']): boolean {
  return Boolean(spec?.routing || spec?.endpoint?.ports.length);
}

/** Whether it runs at most one task at a time, apart from updates. A global service may gain a node at any time. */
export function hasOneReplica(spec: ServiceSpec | undefined): boolean {
  if (spec?.mode?.$case !== 'replicatedJob') return (replicasOf(spec) ?? Infinity) <= 1;
  const { maxConcurrent, totalCompletions } = spec.mode.replicatedJob;
  return maxConcurrent === 1 || totalCompletions === 1;
}
