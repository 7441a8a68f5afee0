// During a canary, `spec` is the new version and the accepted release the stable one.

import { isRouted } from '../../../common/edge/routed-ports.ts';
import {
  type CanaryPolicy,
  type CanaryStatus,
  CanaryStatus_Phase as Phase,
  type TrafficSplit,
} from '../../../proto/gen/swarm/canary.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import {
  Candidate_Phase as CandidatePhase,
  Rollout_Kind as RolloutKind,
} from '../../../proto/gen/swarm/releases.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { isUpdating, rolloutOf } from '../releases/facts.ts';
import { recordOf, releasesOf, viewWith } from '../releases/record.ts';
import { replicasOf } from '../specs/modes.ts';

/** The canary that has not ended yet. */
export function activeCanary(service: Service): CanaryStatus | undefined {
  const { candidate, rollout } = recordOf(service);
  return candidate?.phase === CandidatePhase.CANARY ? rollout?.canary : undefined;
}

/** The failed or cancelled canary that ended with the latest rollback, or paused the update. */
export function rejectedCanary(service: Service): CanaryStatus | undefined {
  const { canary, kind } = rolloutOf(service) ?? {};
  const isCancelled = canary?.phase === Phase.CANCELLED && kind === RolloutKind.ROLLBACK;
  return isCancelled ? canary : failedCanary(service);
}

export function failedCanary(service: Service): CanaryStatus | undefined {
  const canary = rolloutOf(service)?.canary;
  return canary?.phase === Phase.FAILED ? canary : undefined;
}

/** The promoted canary whose rolling update is under way. */
export function promotedCanary(service: Service): CanaryStatus | undefined {
  const canary = rolloutOf(service)?.canary;
  return canary?.phase === Phase.PROMOTED && isUpdating(service) ? canary : undefined;
}

/** Unmarked tasks get the accepted release: a canary is active, or has failed and could not roll back. */
export function hasStableVersion(service: Service): boolean {
  return service.stableEndpoint !== undefined;
}

/** The service as its unmarked tasks see it. Without a canary, that is the service itself. */
export function stableVersionOf(service: Service): Service {
  const { stableEndpoint: endpoint } = service;
  if (!endpoint) return service;
  const { spec, version: specVersion } = releasesOf(service).accepted;
  return viewWith({ ...service, spec, specVersion, endpoint, stableEndpoint: undefined }, {});
}

/** The service with the spec that a successor of `task` would get. */
export function versionOf(service: Service, task: Pick<Task, 'canary'>): Service {
  return task.canary ? service : stableVersionOf(service);
}

/** Both versions serve routes. Otherwise the share follows from the number of tasks. */
export function splitsRequests(service: Service): boolean {
  return isRouted(service.spec?.endpoint) && isRouted(releasesOf(service).accepted.spec?.endpoint);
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
  stable: ServiceSpec | undefined,
): number {
  const replicas = replicasOf(spec) ?? 0;
  // Blue/green: promotion moves all traffic at once.
  if (policy?.steps.at(-1) === 0) return replicas;
  const share = policy?.steps.at(step) ?? 0;
  const wanted =
    isRouted(spec?.endpoint) && isRouted(stable?.endpoint)
      ? Math.ceil((replicas * share) / 100)
      : Math.round(((replicasOf(stable) ?? 0) * share) / Math.max(1, 100 - share));
  return Math.min(replicas, Math.max(1, wanted));
}

export function stableReplicas(service: Service): number {
  return replicasOf(stableVersionOf(service).spec) ?? 0;
}
