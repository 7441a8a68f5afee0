import { failedPrecondition } from '../../common/errors.ts';
import type { CreateOneOffRequest } from '../../proto/gen/swarm/control.ts';
import type { Service, Task } from '../../proto/gen/swarm/objects.ts';
import { Mount_MountType as MountType } from '../../proto/gen/swarm/specs.ts';
import { TaskState } from '../../proto/gen/swarm/types.ts';
import { isGlobal } from '../model/modes.ts';
import { acceptsTasks, isInvalid } from '../model/nodes.ts';
import { slotKey } from '../model/slots.ts';
import { containerOf, nameOf } from '../model/specs.ts';
import { byAge, isRunnable, isRunning } from '../model/tasks.ts';
import { taskVolumes } from '../model/volumes/claims.ts';
import { firstTask } from '../model/volumes/local-volumes.ts';
import type { ReadTx } from '../store/types.ts';

/** The replica whose data a one-off job gets. */
export interface Replica {
  readonly slot: number;
  /** Set if no volume record would lead the scheduler to the replica's mounts. */
  readonly nodeId?: string | undefined;
  /** The running task whose network namespace the job joins. */
  readonly joined?: Task;
}

/** A sidecar may rely on a VPN or firewall of its task, so its copy never runs outside one. */
export function chooseReplica(
  tx: ReadTx,
  service: Service,
  { index, sidecar, joinsTask }: CreateOneOffRequest,
): Replica {
  const replica = replicaAt(tx, service, index);
  if (!sidecar && !joinsTask) return replica;
  const key = slotKey(service, { slot: replica.slot, nodeId: replica.nodeId ?? '' });
  const joined = tx
    .find('task', { serviceId: service.id })
    .find((task) => slotKey(service, task) === key && isRunnable(task) && isRunning(task));
  if (joined) return { ...replica, nodeId: joined.nodeId, joined };
  throw failedPrecondition(
    `the job needs the network of a task of ${nameOf(service.spec)}, and that replica is not running`,
    sidecar
      ? 'Start the service first.'
      : 'Start the service, or add --no-deps to run without its sidecars.',
  );
}

/** `index` is a slot, or counts the nodes of a global service from 1. With 0, it is the first. */
function replicaAt(tx: ReadTx, service: Service, index: number): Replica {
  const tasks = tx
    .find('task', { serviceId: service.id })
    .filter(({ desiredState }) => desiredState !== TaskState.REMOVE)
    .sort(byAge);
  const missing = (what: string) =>
    failedPrecondition(`service ${nameOf(service.spec)} has no ${what}`);
  if (isGlobal(service)) {
    const used = new Set(tasks.map(({ nodeId }) => nodeId));
    const eligible = [...tx.all('node')]
      .filter((node) => acceptsTasks(service, node) && (used.size === 0 || used.has(node.id)))
      .map(({ id }) => id);
    const nodeId = eligible.sort()[Math.max(0, index - 1)];
    if (!nodeId) throw missing(index ? `replica ${index}` : 'replica on an available node');
    return { slot: 0, nodeId };
  }
  const first = firstTask(service);
  const slots = tasks.length > 0 ? tasks.map(({ slot }) => slot) : [first.slot];
  if (index && !slots.includes(index)) throw missing(`replica ${index}`);
  const slot = index || slots.reduce((a, b) => Math.min(a, b));
  const hasMounts = containerOf(service.spec)?.mounts.some(({ type }) => type !== MountType.TMPFS);
  if (
    !hasMounts ||
    taskVolumes(tx, { ...first, spec: first.spec && { ...first.spec, sidecars: undefined }, slot })
      .length > 0
  )
    return { slot };
  const placed = tasks.filter(
    (task) => task.slot === slot && !isInvalid(tx.get('node', task.nodeId)),
  );
  return { slot, nodeId: (placed.findLast(isRunning) ?? placed.at(-1))?.nodeId };
}
