import { splitDomain, splitReference } from '../../../common/docker/images/reference.ts';
import { containersIn } from '../../../common/workloads/tasks/containers.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { byAge, stateOf } from '../../model/tasks/tasks.ts';
import type { ReadTx } from '../../store/types.ts';

const REJECTIONS_MAX = 3;

/** Why the service needs a person, if nodes keep rejecting its tasks after the Raft index `since`. */
export function rejectionsOf(tx: ReadTx, service: Service, since: number): string | undefined {
  const rejected = tx
    .find('task', { serviceId: service.id })
    .filter((task) => stateOf(task) === TaskState.REJECTED)
    .filter(({ meta }) => (meta?.version?.index ?? 0) > since)
    .sort(byAge);
  const last = rejected.at(-1);
  // Tasks of several slots may fail in the same brief outage.
  const attempts = rejected.filter(
    ({ slot, nodeId }) => slot === last?.slot && (slot > 0 || nodeId === last.nodeId),
  );
  if (!last || attempts.length < REJECTIONS_MAX) return undefined;
  const registries = containersIn(last.spec).map(
    ({ image }) => splitDomain(splitReference(image).name).domain,
  );
  const update = `"swarmctl service update --image IMAGE ${nameOf(service.spec)}"`;
  return `its tasks are rejected: ${last.status?.err}; if ${[...new Set(registries)].join(' or ')} has lost its image, push that again, or run ${update}`;
}
