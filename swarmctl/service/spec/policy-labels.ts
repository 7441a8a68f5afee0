import { formatAutoscale, parseAutoscale } from '../../../common/workloads/policies/autoscale.ts';
import { formatCanary, parseCanary } from '../../../common/workloads/policies/canary.ts';
import type { ServicePolicyName } from '../../../common/workloads/policies/labels.ts';

/** One label for all spellings of a policy, so that a respelling is no change. Undefined for `none`. */
export function normalizePolicy(name: ServicePolicyName, text: string): string | undefined {
  if (name === 'canary') {
    const canary = parseCanary(text);
    return canary && formatCanary(canary);
  }
  const autoscale = parseAutoscale(text);
  return autoscale && formatAutoscale(autoscale);
}
