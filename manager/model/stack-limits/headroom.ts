// Whether a stack's limits on replicas, CPU and memory allow a change.

import { forbidden, type SwarmError } from '../../../common/base/errors.ts';
import { plural, truncatedList } from '../../../common/base/text.ts';
import { binarySize } from '../../../common/formats/units.ts';
import { settingName } from '../../../common/remedies/settings.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import type { StackUse } from '../../../proto/gen/swarm/stack_limits.ts';
import type { ReadTx } from '../../store/types.ts';
import { owningStack } from '../owners.ts';
import { activeCanary, stableVersionOf } from '../services/canary.ts';
import { remedySubject } from '../specs/remedy-subject.ts';
import { nameOf } from '../specs/specs.ts';
import {
  canaryUse,
  DIMENSIONS,
  type Dimension,
  exceeds,
  NO_USE,
  outdatedUse,
  ownedServices,
  specUse,
  sumUse,
  totalUse,
  useChange,
} from './use.ts';

/** The new specs of a stack's services, by name; undefined removes a service. */
export type SpecChanges = ReadonlyMap<string, ServiceSpec | undefined>;

const NAMED_SERVICES_MAX = 5;

const AMOUNTS: Readonly<Record<Dimension, (amount: number) => string>> = {
  replicas: (count) => plural(count, 'replica'),
  nanoCpus: (nanos) => plural(nanos / 1e9, 'CPU'),
  memoryBytes: (bytes) => `${binarySize(bytes, 6)} of memory`,
  withoutCpuLimit: (count) => `${plural(count, 'replica')} without a CPU limit`,
  withoutMemoryLimit: (count) => `${plural(count, 'replica')} without a memory limit`,
};

const MISSING_LIMITS = {
  withoutCpuLimit: { of: 'nanoCpus', noun: 'CPU', setting: 'cpu-limit' },
  withoutMemoryLimit: { of: 'memoryBytes', noun: 'memory', setting: 'memory-limit' },
} as const;

export function formatAmount(dimension: Dimension, use: StackUse): string {
  return AMOUNTS[dimension](use[dimension]);
}

/** Infinity where there is no limit; undefined for a stack without limits. */
export function allowedUse(tx: ReadTx, stack: string): StackUse | undefined {
  const spec = tx.get('stackLimits', stack)?.spec;
  if (!spec) return undefined;
  return {
    replicas: spec.replicas ?? Infinity,
    nanoCpus: spec.nanoCpus ?? Infinity,
    memoryBytes: spec.memoryBytes ?? Infinity,
    withoutCpuLimit: spec.nanoCpus === undefined ? Infinity : 0,
    withoutMemoryLimit: spec.memoryBytes === undefined ? Infinity : 0,
  };
}

/** The use of `services`, with the tasks that their updates have yet to replace. */
export function currentUse(tx: ReadTx, services: readonly Service[]): StackUse {
  return sumUse([totalUse(tx, services), ...services.map((service) => outdatedUse(tx, service))]);
}

/**
 * The error for changes that, as a whole, raise an amount to above its limit. A rollout passes the
 * `ceiling` of its plan, which has counted the outdated tasks already.
 */
export function useRefusal(
  tx: ReadTx,
  stack: string,
  changes: SpecChanges,
  ceiling?: StackUse,
): SwarmError | undefined {
  const allowed = allowedUse(tx, stack);
  if (!allowed) return undefined;
  const change = sumUse(
    [...changes].map(([name, spec]) => useChange(tx, ownedSpec(tx, stack, name), spec)),
  );
  if (!exceeds(change, NO_USE)) return undefined;
  const services = ownedServices(tx, stack);
  const outdated = (ceiling ? [] : services).map((service) => {
    const name = nameOf(service.spec);
    const wanted = changes.has(name) ? changes.get(name) : service.spec;
    return wanted ? outdatedUse(tx, service, wanted) : NO_USE;
  });
  const before = sumUse([totalUse(tx, services), ...outdated]);
  const after = sumUse([before, change]);
  const over = DIMENSIONS.find(
    (key) => change[key] > 0 && after[key] > Math.max(allowed[key], ceiling?.[key] ?? 0),
  );
  if (!over) return undefined;
  const state = (key: Dimension) =>
    `stack ${stack} is limited to ${formatAmount(key, allowed)} and uses ${formatAmount(key, before)}`;
  if (over !== 'withoutCpuLimit' && over !== 'withoutMemoryLimit') {
    const hasPolicy = [...changes.values()].some((spec) => spec?.canary);
    const note = hasPolicy ? ', with the extra tasks that a canary policy reserves' : '';
    return forbidden(
      `${state(over)}: this change needs ${formatAmount(over, after)} in total${note}`,
      `Scale down or remove a service or job, or have an admin raise the limit with "swarmctl stack limits set ${stack}".`,
    );
  }
  const { of, noun, setting } = MISSING_LIMITS[over];
  const lacking = [...changes].filter(([, spec]) => specUse(tx, spec)[over] > 0);
  const keys = new Set(lacking.map(([, spec]) => settingName(remedySubject({ spec }), setting)));
  const names = lacking.map(([name, spec]) =>
    spec?.task?.sidecars ? `${name} and each of its sidecars` : name,
  );
  return forbidden(
    `${state(of)}: a ${noun} limit is required for ${truncatedList(names, NAMED_SERVICES_MAX)}`,
    `Set ${truncatedList([...keys], NAMED_SERVICES_MAX)}.`,
  );
}

/** The error if a canary does not fit beside a stable version that is larger than the new spec. */
export function canaryUseRefusal(
  tx: ReadTx,
  stack: string,
  service: Service,
): SwarmError | undefined {
  const allowed = activeCanary(service) && allowedUse(tx, stack);
  if (!allowed) return undefined;
  const services = ownedServices(tx, stack);
  const before = currentUse(tx, services);
  const own = canaryUse(service.spec, stableVersionOf(service).spec);
  const counted = specUse(tx, service.spec);
  const after = sumUse([
    own,
    currentUse(
      tx,
      services.filter(({ id }) => id !== service.id),
    ),
  ]);
  const over = DIMENSIONS.find(
    (key) => own[key] > counted[key] && after[key] > Math.max(allowed[key], before[key]),
  );
  if (!over) return undefined;
  return forbidden(
    `stack ${stack} is limited to ${formatAmount(over, allowed)}: the canary of ${nameOf(service.spec)} needs ${formatAmount(over, after)} in total`,
    `Use smaller steps or no canary, or have an admin raise the limit with "swarmctl stack limits set ${stack}".`,
  );
}

/** The stored spec of the service `name`, if it counts for `stack`. */
export function ownedSpec(tx: ReadTx, stack: string, name: string): ServiceSpec | undefined {
  const [service] = tx.find('service', { name });
  return service && owningStack('service', service) === stack ? service.spec : undefined;
}
