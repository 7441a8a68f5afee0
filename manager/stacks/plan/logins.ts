import type { Steps } from '../../../common/async/time-slices.ts';
import { containersIn } from '../../../common/workloads/tasks/containers.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { PullOptions, ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import type { StackEntry } from '../../../proto/gen/swarm/stacks.ts';
import { findByName } from '../../admission/stack/specs.ts';
import {
  containerNamed,
  mapContainers,
  withCurrentCredentials,
} from '../../model/specs/sidecars.ts';
import { nameOf, registryOf } from '../../model/specs/specs.ts';
import { serviceOf } from '../../model/specs/stack-content.ts';
import type { PlanContext } from '../plan-context.ts';

/** A revision's registry logins may have expired. The service's own wins, then the latest of its stack. */
export function* withCurrentLogins(
  { tx, stack }: PlanContext,
  entries: readonly StackEntry[],
): Steps<StackEntry[]> {
  const indexOf = ({ meta }: Service) => meta?.specVersion?.index ?? 0;
  const latest = new Map<string | undefined, PullOptions>();
  for (const { spec } of tx
    .find('service', { stack })
    .toSorted((a, b) => indexOf(a) - indexOf(b))) {
    for (const { image, pullOptions } of containersIn(spec?.task))
      if (pullOptions?.registryAuth) latest.set(registryOf(image), pullOptions);
    yield;
  }
  const renewed: StackEntry[] = [];
  for (const entry of entries) {
    const service = serviceOf(entry);
    const stored = findByName(tx, 'service', nameOf(service.spec))?.spec;
    const ofStack = mapContainers(service.spec as ServiceSpec, ({ image, pullOptions }) => ({
      pullOptions: latest.get(registryOf(image)) ?? pullOptions,
    }));
    const spec = mapContainers(withCurrentCredentials(ofStack, stored), ({ image }, name) => {
      // A container that keeps its image is left alone.
      const current = containerNamed(stored, name);
      return current?.image === image ? { pullOptions: current.pullOptions } : {};
    });
    renewed.push({ ...entry, service: { ...service, spec } });
    yield;
  }
  return renewed;
}
