// During a canary, `spec` is the new version and `previousSpec` the stable one.

import { isRouted } from '../../../common/edge/routed-ports.ts';
import {
  type CanaryPolicy,
  type CanaryStatus,
  CanaryStatus_Phase as Phase,
  type TrafficSplit,
} from '../../../proto/gen/swarm/canary.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { UpdateStatus_UpdateState as UpdateState } from '../../../proto/gen/swarm/types.ts';
import { replicasOf } from '../specs/modes.ts';

/** The canary that has not ended yet. */
export function activeCanary({ canaryStatus }: Service): CanaryStatus | undefined {
  return canaryStatus && canaryStatus.phase <= Phase.AWAITING_PROMOTION ? canaryStatus : undefined;
}

/** The failed or cancelled canary that ended with the latest rollback, or paused the update. */
export function rejectedCanary(service: Service): CanaryStatus | undefined {
  const { canaryStatus, updateStatus } = service;
  const phase = canaryStatus?.phase;
  if ((phase !== Phase.FAILED && phase !== Phase.CANCELLED) || !updateStatus) return undefined;
  const isCause =
    updateStatus.state >= UpdateState.ROLLBACK_STARTED &&
    canaryStatus?.endedAt?.getTime() === updateStatus.startedAt?.getTime();
  return isCause || hasStableVersion(service) ? canaryStatus : undefined;
}

export function failedCanary(service: Service): CanaryStatus | undefined {
  return service.canaryStatus?.phase === Phase.FAILED ? rejectedCanary(service) : undefined;
}

/** The promoted canary whose rolling update is under way. */
export function promotedCanary({ canaryStatus, updateStatus }: Service): CanaryStatus | undefined {
  const isCurrent =
    canaryStatus?.phase === Phase.PROMOTED &&
    updateStatus?.state === UpdateState.UPDATING &&
    canaryStatus.startedAt?.getTime() === updateStatus.startedAt?.getTime();
  return isCurrent ? canaryStatus : undefined;
}

/** Unmarked tasks get `previousSpec`: a canary is active, or has failed and could not roll back. */
export function hasStableVersion(service: Service): boolean {
  return service.stableEndpoint !== undefined;
}

/** The service as its unmarked tasks see it. Without a canary, that is the service itself. */
export function stableVersionOf(service: Service): Service {
  const { previousSpec, previousSpecVersion, stableEndpoint } = service;
  if (!stableEndpoint || !previousSpec) return service;
  return {
    ...service,
    spec: previousSpec,
    specVersion: previousSpecVersion,
    endpoint: stableEndpoint,
    stableEndpoint: undefined,
    updateStatus: undefined,
  };
}

/** The service with the spec that a successor of `task` would get. */
export function versionOf(service: Service, task: Pick<Task, 'canary'>): Service {
  return task.canary ? service : stableVersionOf(service);
}

/** Both versions serve routes. Otherwise the share follows from the number of tasks. */
export function splitsRequests({
  spec,
  previousSpec,
}: Pick<Service, 'spec' | 'previousSpec'>): boolean {
  return isRouted(spec?.endpoint) && isRouted(previousSpec?.endpoint);
}

export function trafficSplitOf(service: Service): TrafficSplit | undefined {
  const promoted = promotedCanary(service);
  const canary = promoted && ranAllReplicas(promoted) ? promoted : activeCanary(service);
  return canary && splitsRequests(service)
    ? { canaryId: canary.id, share: canary.share }
    : undefined;
}

/** Its promotion can then move all requests at once. */
function ranAllReplicas({ policy, results }: CanaryStatus): boolean {
  const last = policy?.steps.at(-1);
  return (last === 0 || last === 100) && results.length === policy?.steps.length;
}

/** The percentage that the current step asks for. */
export function stepShare({ policy, step }: CanaryStatus): number {
  return policy?.steps[step] ?? 0;
}

/** How many new tasks the current step runs beside the stable ones; 0 while the service runs none. */
export function canaryReplicas(service: Service): number {
  const canary = activeCanary(service);
  if (!canary || service.stopped) return 0;
  return tasksFor(canary.policy, canary.step, service.spec, stableVersionOf(service).spec);
}

/** The new tasks in the last step of a canary of `spec`; 0 without a policy. */
export function peakCanaryReplicas(spec: ServiceSpec | undefined, stable = spec): number {
  return spec?.canary ? tasksFor(spec.canary, -1, spec, stable) : 0;
}

function tasksFor(
  policy: CanaryPolicy | undefined,
  step: number,
  spec: ServiceSpec | undefined,
  previousSpec: ServiceSpec | undefined,
): number {
  const replicas = replicasOf(spec) ?? 0;
  // Blue/green: promotion moves all traffic at once.
  if (policy?.steps.at(-1) === 0) return replicas;
  const share = policy?.steps.at(step) ?? 0;
  const wanted = splitsRequests({ spec, previousSpec })
    ? Math.ceil((replicas * share) / 100)
    : Math.round(((replicasOf(previousSpec) ?? 0) * share) / Math.max(1, 100 - share));
  return Math.min(replicas, Math.max(1, wanted));
}

export function stableReplicas(service: Service): number {
  return replicasOf(stableVersionOf(service).spec) ?? 0;
}
