import type { ServiceObject, ServiceSpec } from '../../common/api/docker/objects.ts';
import { AUTOSCALE_LABEL } from '../../common/workloads/policies/labels.ts';

/** For diffs. The autoscaler's count is no part of a change, and a rollback keeps it. */
export function previousSpecOf({
  Spec,
  PreviousSpec = Spec,
}: Pick<ServiceObject, 'Spec' | 'PreviousSpec'>): ServiceSpec {
  const isAutoscaled = [Spec, PreviousSpec].every(({ Labels }) => Labels?.[AUTOSCALE_LABEL]);
  return isAutoscaled ? { ...PreviousSpec, Mode: Spec.Mode } : PreviousSpec;
}

/** Keeps the policy's other options, but for `idle`, which needs `min=0`. The manager validates it. */
export function withRange(spec: ServiceSpec, min: number, max: number): ServiceSpec {
  const policy = spec.Labels?.[AUTOSCALE_LABEL];
  if (!policy) throw new Error('The service is no longer autoscaled. Cancel, and scale it again.');
  const replaced = min === 0 ? /^\s*(min|max)\b/i : /^\s*(min|max|idle)\b/i;
  const kept = policy.split(/[,\n]/).filter((option) => !replaced.test(option));
  const label = [`min=${min}`, `max=${max}`, ...kept].join();
  return { ...spec, Labels: { ...spec.Labels, [AUTOSCALE_LABEL]: label } };
}
