import { errorMessage, isSwarmError, SwarmError } from '../../../common/base/errors.ts';
import { withoutPolicyLabels } from '../../../common/data/backups/policy-labels.ts';
import { expandTemplate, sampleScope } from '../../../common/workloads/tasks/template.ts';
import type { ContainerSpec, Mount } from '../../../proto/gen/swarm/specs.ts';
import type { Annotations } from '../../../proto/gen/swarm/types.ts';
import { type Violations, violation } from '../violations.ts';

/** Placeholders that no node could expand. They are tried with a task that has a value for everything. */
export function* templateViolations(
  spec: ContainerSpec,
  service: Annotations | undefined,
): Violations {
  const scope = sampleScope(service ?? { name: '', labels: {} });
  const fields = {
    hostname: [spec.hostname],
    env: spec.env.flatMap(templatesIn),
    mounts: spec.mounts.flatMap(textsOfMount),
  };
  for (const [field, texts] of Object.entries(fields)) {
    try {
      for (const text of texts) expandTemplate(text, scope);
    } catch (error) {
      const hint = isSwarmError(error) ? error.hint : undefined;
      const message = `expanding ${field} failed: ${errorMessage(error)}`;
      const found = violation(new SwarmError('SWM_INVALID_ARGUMENT', message, { hint }));
      yield field === 'hostname'
        ? found
        : { ...found, redacted: `a template in ${field} cannot be expanded` };
      // The budget is shared, so later templates could fail only because of this one.
      return;
    }
  }
}

function templatesIn(entry: string): string[] {
  const equals = entry.indexOf('=');
  return equals < 0 ? [] : [entry.slice(equals + 1)];
}

function textsOfMount({ source, target, volumeOptions }: Mount): string[] {
  const { labels = {}, driverConfig } = volumeOptions ?? {};
  return [
    source,
    target,
    ...Object.values(withoutPolicyLabels(labels)),
    ...Object.values(driverConfig?.options ?? {}),
  ];
}
