import { errorMessage, invalid, isSwarmError } from '../../../common/base/errors.ts';
import { withoutPolicyLabels } from '../../../common/data/backups/policy-labels.ts';
import { MIN_MEMORY_BYTES, MIN_NANO_CPUS } from '../../../common/formats/units.ts';
import { expandTemplate, sampleScope } from '../../../common/workloads/tasks/template.ts';
import type { ContainerSpec, Mount, TaskSpec } from '../../../proto/gen/swarm/specs.ts';
import type {
  Annotations,
  GenericResource,
  ResourceRequirements,
  Resources,
} from '../../../proto/gen/swarm/types.ts';
import { isAttribute, parseConstraints } from '../../model/nodes/constraint.ts';
import { containerIn } from '../../model/specs/specs.ts';
import { negative } from '../field-limits.ts';
import { logDriverViolations } from '../log-driver.ts';
import { attempt, type Violations, violation } from '../violations.ts';
import { containerViolations } from './container.ts';

/** Why a task of this template could never run. */
export function* taskViolations(spec: TaskSpec | undefined): Violations {
  if (!spec?.runtime) {
    yield violation(invalid('TaskSpec: missing runtime'));
    return;
  }
  const { resources, restart, placement, runtime } = spec;
  yield* attempt(validateResources, resources);
  yield* attempt(validateRestart, restart);
  for (const constraint of placement?.constraints ?? []) {
    yield* attempt(parseConstraints, [constraint]);
  }
  for (const { preference } of placement?.preferences ?? []) {
    yield* attempt(validatePreference, preference?.spread.spreadDescriptor ?? '');
  }
  yield* logDriverViolations(spec.logDriver, containerIn(spec)?.labels);
  if (runtime.$case === 'container') yield* containerViolations(runtime.container);
  else {
    const message = `TaskSpec: the tasks of a service run containers, not "${runtime.$case}"`;
    yield violation(invalid(message));
  }
}

function validateResources(requirements: ResourceRequirements | undefined): void {
  for (const resources of [requirements?.limits, requirements?.reservations]) {
    if (resources) validateAmounts(resources);
  }
  if (requirements?.limits?.generic.length) {
    throw invalid('TaskSpec: generic resources can be reserved, not limited');
  }
  for (const resource of requirements?.reservations?.generic ?? []) validateGeneric(resource);
  const { memorySwappiness, swapBytes } = requirements ?? {};
  if (memorySwappiness !== undefined && (memorySwappiness < -1 || memorySwappiness > 100)) {
    throw invalid(
      `invalid memory swappiness ${memorySwappiness}: must be -1, or between 0 and 100`,
    );
  }
  if (swapBytes !== undefined && swapBytes < -1) {
    throw invalid(`invalid swap value ${swapBytes}: must be -1 (unlimited), or 0 or more bytes`);
  }
}

function validateAmounts({ nanoCpus, memoryBytes }: Resources): void {
  if (nanoCpus !== 0 && nanoCpus < MIN_NANO_CPUS) {
    throw invalid(`invalid cpu value ${nanoCpus / 1e9}: Must be at least ${MIN_NANO_CPUS / 1e9}`);
  }
  if (memoryBytes !== 0 && memoryBytes < MIN_MEMORY_BYTES) {
    throw invalid(`invalid memory value ${memoryBytes}: Must be at least 4MiB`);
  }
}

function validateGeneric({ resource }: GenericResource): void {
  if (resource?.$case === 'named') {
    const { kind, value } = resource.named;
    throw invalid(
      `invalid generic-resource request \`${kind}=${value}\`, Named Generic Resources is not supported for service create or update`,
      `Request a count (${kind}=1): the task finds the assigned resources in DOCKER_RESOURCE_${kind.toUpperCase()}.`,
    );
  }
  if (!resource) throw invalid('invalid generic resource: it has neither kind nor value');
  const { kind, value } = resource.discrete;
  if (kind === '' || value <= 0) {
    throw invalid(
      `invalid generic resource "${kind}=${value}": it needs a kind and a number above 0`,
    );
  }
}

function validateRestart(restart: TaskSpec['restart']): void {
  if (negative(restart?.delay)) throw invalid('TaskSpec: restart-delay cannot be negative');
  if (negative(restart?.window)) throw invalid('TaskSpec: restart-window cannot be negative');
}

function validatePreference(descriptor: string): void {
  if (isAttribute(descriptor)) return;
  throw invalid(
    `invalid placement preference "${descriptor}": spread over node.labels.X, engine.labels.X, node.id, node.hostname or another attribute that constraints support`,
  );
}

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
      const found = violation(invalid(message, hint));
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
