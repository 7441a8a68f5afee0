import {
  SERVICE_POLICIES,
  SERVICE_POLICY_LABELS,
} from '../../../../common/workloads/policies/labels.ts';
import type { Mapping } from '../../../compose/project.ts';
import { policyLabelOf } from '../../../compose/service-policies.ts';
import { normalizePolicy } from '../../../service/spec/policy-labels.ts';
import type { ServiceScope } from '../scope.ts';

/** The service labels for `x-canary` and `x-autoscale`. */
export function servicePolicyLabels({ service, report }: ServiceScope): Mapping {
  const labels: Record<string, string> = {};
  for (const name of SERVICE_POLICIES) {
    const key = `x-${name}` as const;
    const label = SERVICE_POLICY_LABELS[name];
    if (service.labels?.[label] !== undefined)
      report.at('labels', label).refuse(`has no effect on containers: use ${key} or deploy.labels`);
    const given = service.deploy?.labels?.[label];
    if (given !== undefined) {
      const at = report.at('deploy', 'labels', label);
      if (service[key] !== undefined) at.refuse(`the service also has ${key}; keep one`);
      at.attempt(() => normalizePolicy(name, given));
    }
    const value = report.at(key).attempt(() => policyLabelOf(name, service[key]));
    if (value) labels[label] = value;
  }
  return labels;
}
