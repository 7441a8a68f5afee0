// Derives `canary` and `autoscale` from their labels. Their values in a request are discarded.

import { closestWord } from '../../../../common/base/spelling.ts';
import { parseAutoscale } from '../../../../common/workloads/policies/autoscale.ts';
import { parseCanary } from '../../../../common/workloads/policies/canary.ts';
import {
  isNoPolicy,
  SERVICE_POLICIES,
  SERVICE_POLICY_LABELS,
  type ServicePolicyName,
} from '../../../../common/workloads/policies/labels.ts';
import type { ServiceSpec } from '../../../../proto/gen/swarm/specs.ts';
import { containerOf } from '../../../model/specs/specs.ts';

/** A label that an older release stored as plain text has no effect until its value changes. */
export function withDerivedPolicies(
  sent: ServiceSpec,
  stored: ServiceSpec | undefined,
): ServiceSpec {
  const isKept = (name: ServicePolicyName) =>
    policyLabelOf(sent, name) === policyLabelOf(stored, name);
  const canary = isKept('canary') ? stored?.canary : parseCanary(policyLabelOf(sent, 'canary'));
  const autoscale = isKept('autoscale')
    ? stored?.autoscale
    : parseAutoscale(policyLabelOf(sent, 'autoscale'));
  if (canary === sent.canary && autoscale === sent.autoscale) return sent;
  return { ...sent, canary, autoscale };
}

/** The labels that look like policies, and have no effect. */
export function* policyLabelWarnings(spec: ServiceSpec | undefined): Iterable<string> {
  for (const name of SERVICE_POLICIES) {
    const label = SERVICE_POLICY_LABELS[name];
    const resembles = (key: string) =>
      key === `x-${name}` ||
      key.startsWith(label.slice(0, -1)) ||
      (key.startsWith('swarm') && closestWord(key, [label]));
    const misspelled = Object.keys(spec?.annotations?.labels ?? {}).find(
      (key) => key !== label && resembles(key),
    );
    if (misspelled) yield `The label ${misspelled} is ignored: did you mean ${label}?`;
    if (spec?.[name]) continue;
    if (!isNoPolicy(policyLabelOf(spec, name)))
      yield `The label ${label} is ignored: an older release stored it. To enable it, remove it and then add it again`;
    const misplaced = Object.keys(containerOf(spec)?.labels ?? {}).find(resembles);
    if (misplaced)
      yield `The container label ${misplaced} is ignored: set ${label} as a service label (deploy.labels in Compose)`;
  }
}

export function policyLabelOf(spec: ServiceSpec | undefined, name: ServicePolicyName): string {
  return spec?.annotations?.labels[SERVICE_POLICY_LABELS[name]] ?? '';
}
