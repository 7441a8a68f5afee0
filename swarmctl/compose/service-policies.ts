/** The service keys `x-canary` and `x-autoscale`. */
import type { ServicePolicyName } from '../../common/workloads/policies/labels.ts';
import { normalizePolicy } from '../service/spec/policy-labels.ts';

export const SERVICE_POLICY_KEYS = ['x-canary', 'x-autoscale'] as const;

/** The flag's text or a mapping of its options, `true` for the defaults, or `false` for no policy. */
export type WrittenPolicy = boolean | string | Readonly<Record<string, string | number | boolean>>;

/** Undefined without a policy. Throws `SwarmError`. */
export function policyLabelOf(
  name: ServicePolicyName,
  written: WrittenPolicy | undefined,
): string | undefined {
  if (!written) return undefined;
  if (typeof written === 'string') return normalizePolicy(name, written);
  const options = Object.entries(written).map(([key, value]) => `${key}=${value}`);
  // An empty text would mean no policy.
  return normalizePolicy(name, `${options.join(',')},`);
}
