import { activeCanary, failedRelease, isSleeping, scaleLimitOf } from '../../manager/index.ts';
import type { Service } from '../../proto/gen/swarm/objects.ts';
import type { AddSample } from './samples.ts';

export const POLICY_HELP = {
  swarm_service_canary_share_ratio:
    'Share of the requests that a running canary gets, from 0 to 1.',
  swarm_service_canary_failed: "1 if a service's latest release failed as a canary, otherwise 0.",
  swarm_service_autoscale_min_replicas: 'Minimum number of replicas of an autoscaled service.',
  swarm_service_autoscale_max_replicas: 'Maximum number of replicas of an autoscaled service.',
  swarm_service_autoscale_limited:
    '1 for the cause that keeps a service below the replicas that its load demands.',
  swarm_service_sleeping: '1 if an autoscaled service is scaled to zero, otherwise 0.',
} as const;

export function collectPolicies(
  service: Service,
  labels: Readonly<Record<string, string>>,
  add: AddSample<keyof typeof POLICY_HELP>,
): void {
  const canary = activeCanary(service);
  if (canary) add('swarm_service_canary_share_ratio', labels, canary.share / 100);
  if (service.canaryStatus)
    add('swarm_service_canary_failed', labels, failedRelease(service) ? 1 : 0);
  const policy = service.spec?.autoscale;
  if (!policy) return;
  add('swarm_service_autoscale_min_replicas', labels, policy.min);
  add('swarm_service_autoscale_max_replicas', labels, policy.max);
  add('swarm_service_sleeping', labels, isSleeping(service) ? 1 : 0);
  const limit = scaleLimitOf(service);
  if (limit) add('swarm_service_autoscale_limited', { ...labels, cause: limit.cause }, 1);
}
