import type { Node, Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { NodeSpec_Availability as Availability } from '../../../proto/gen/swarm/specs.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { createdAt } from '../../model/meta.ts';
import { hasRestrictedPort } from '../../model/networks/allow-lists.ts';
import { satisfies } from '../../model/nodes/satisfies.ts';
import { versionOf } from '../../model/services/canary.ts';
import { awaitsUpdate } from '../../model/services/slots.ts';
import { reservationsIn } from '../../model/specs/sidecars.ts';
import { byAge, stateOf } from '../../model/tasks/tasks.ts';
import { pinsVolumes } from '../../model/volumes/local-volumes.ts';
import { enforcesAllowLists } from '../scheduler/filters/feature-level.ts';
import { findShortage, noneReserved, type Reserved } from '../scheduler/resources.ts';

export const MISPLACED = 'assigned node no longer meets constraints';

/**
 * The tasks of a node that must leave it: those whose service's constraints it does not meet, and,
 * when it has become too small, the youngest of the rest until the others fit. Pinned tasks go last,
 * since they can run nowhere else.
 */
export function misplacedTasks(
  node: Node,
  tasks: readonly Task[],
  serviceOf: (id: string) => Service | undefined,
  siblingsOf: (task: Task) => readonly Task[],
): Task[] {
  // A node that was downgraded would open these ports to everyone.
  const exposed = enforcesAllowLists(node) ? [] : tasks.filter(holdsNode).filter(hasRestrictedPort);
  // A paused node keeps what it has, a drained one loses everything anyway.
  if ((node.spec?.availability ?? Availability.ACTIVE) !== Availability.ACTIVE) return exposed;
  const reserved = noneReserved();
  const isMovable = ({ serviceId }: Task) => {
    const service = serviceOf(serviceId);
    return Number(!service || !pinsVolumes(service));
  };
  // By creation time: logical times tell nothing of the tasks of two services.
  return tasks
    .filter(holdsNode)
    .sort((a, b) => isMovable(a) - isMovable(b) || createdAt(a) - createdAt(b) || byAge(a, b))
    .filter(
      (task) =>
        exposed.includes(task) ||
        !meets(node, task, serviceOf(task.serviceId), () => siblingsOf(task)) ||
        !reserve(node, task, reserved),
    );
}

function holdsNode(task: Task): boolean {
  const { desiredState } = task;
  const wanted = desiredState >= TaskState.ASSIGNED && desiredState <= TaskState.COMPLETE;
  return wanted && stateOf(task) >= TaskState.ASSIGNED && stateOf(task) < TaskState.COMPLETE;
}

function meets(
  node: Node,
  task: Task,
  service: Service | undefined,
  slot: () => readonly Task[],
): boolean {
  const allows = (spec: Task['spec']) => satisfies(node, spec?.placement?.constraints ?? []);
  if (allows((service && versionOf(service, task).spec?.task) ?? task.spec)) return true;
  // The update stops this task, once it has a successor.
  return service !== undefined && allows(task.spec) && awaitsUpdate(service, task, slot);
}

/** Counts the task's reservations in; false when they do not fit beside those of the others. */
function reserve(node: Node, task: Task, reserved: Reserved): boolean {
  const wanted = reservationsIn(task.spec);
  // A prepared task may share its predecessor's reservation.
  if (!wanted || task.prepared) return true;
  if (findShortage({ ...wanted, generic: [] }, node.description?.resources, reserved)) return false;
  reserved.nanoCpus += wanted.nanoCpus;
  reserved.memoryBytes += wanted.memoryBytes;
  return true;
}
