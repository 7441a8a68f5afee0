import { failedPrecondition } from '../../../common/base/errors.ts';
import { isBindName } from '../../../common/data/volume-stamp.ts';
import { sidecarsIn } from '../../../common/workloads/tasks/containers.ts';
import type { CreateOneOffRequest } from '../../../proto/gen/swarm/control.ts';
import type { Node, Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { Mount_MountType as MountType } from '../../../proto/gen/swarm/specs.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { acceptsTasks, isInvalid, keepsTasks } from '../../model/nodes/nodes.ts';
import { slotKey } from '../../model/services/slots.ts';
import { isGlobal } from '../../model/specs/modes.ts';
import { containerOf, nameOf } from '../../model/specs/specs.ts';
import { byAge, isRunnable, isRunning, occupies, stateOf } from '../../model/tasks/tasks.ts';
import { taskVolumes } from '../../model/volumes/claims.ts';
import { firstTask, type SlotTask } from '../../model/volumes/local-volumes.ts';
import { locateVolumes } from '../../model/volumes/locate-volume.ts';
import { describeData } from '../../model/volumes/obstacles.ts';
import { claimName } from '../../model/volumes/resolve-claim.ts';
import type { ReadTx } from '../../store/types.ts';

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
    // The job copies the current spec, which during a canary is that of the marked task.
    .toSorted((a, b) => Number(!a.canary) - Number(!b.canary))
    .find((task) => slotKey(service, task) === key && isRunnable(task) && isRunning(task));
  if (joined) return { ...replica, nodeId: joined.nodeId, joined };
  throw failedPrecondition(
    `the job needs the network of a task of ${nameOf(service.spec)}, and that replica is not running`,
    sidecar
      ? 'Start the service first.'
      : 'Start the service, or add --no-deps to run without its sidecars.',
  );
}

/** The scheduler reads the job's node constraint as a request for a separate, empty copy of data that is elsewhere. */
export function requireDataAt(tx: ReadTx, service: Service, task: Task, { nodeId }: Replica): void {
  if (!nodeId || !task.spec) return;
  const spec = { ...task.spec, placement: service.spec?.task?.placement };
  for (const { volume, location } of locateVolumes(tx, { ...task, spec })) {
    const { kind, copies } = location;
    if (kind === 'blocked' && copies.length > 1) throw failedPrecondition(location.reason.text);
    const [copy] = copies;
    if (!copy || kind === 'new' || copies.some((one) => one.nodeId === nodeId)) continue;
    const node = nodeName(tx, nodeId);
    throw failedPrecondition(
      `${describeData(volume.name)} is on ${nodeName(tx, copy.nodeId)}, but this replica of ${nameOf(service.spec)} is on ${node}`,
      isBindName(volume.name)
        ? 'Mount it in a separate service.'
        : `Run "swarmctl volume move ${claimName(tx, copy)} --to ${node}" first.`,
    );
  }
}

/** The node of the slot's pinned data, or else of the data that it is going to share. */
function pinnedNode(tx: ReadTx, task: SlotTask): string | undefined {
  const pinned = locateVolumes(tx, task).filter(({ volume }) => volume.policy === 'pin');
  const owned = pinned.flatMap(({ volume }) => volume.claim ?? []);
  const shared = pinned.flatMap(({ location: { kind, copies } }) =>
    kind !== 'new' && copies.length === 1 ? copies : [],
  );
  return (owned[0] ?? shared[0])?.nodeId;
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
    const node = replicaNodes(tx, service, tasks)[Math.max(0, index - 1)];
    if (!node) throw missing(index ? `replica ${index}` : 'replica on an available node');
    if (acceptsTasks(service, node)) return { slot: 0, nodeId: node.id };
    throw failedPrecondition(
      `replica ${index || 1} of ${nameOf(service.spec)} is on node ${nodeName(tx, node.id)}, which accepts no tasks`,
      'Activate the node, or choose another replica with --index.',
    );
  }
  const first = firstTask(service);
  const slots = tasks.length > 0 ? tasks.map(({ slot }) => slot) : [first.slot];
  if (index && !slots.includes(index)) throw missing(`replica ${index}`);
  const slot = index || slots.reduce((a, b) => Math.min(a, b));
  // The scheduler sees only the job's mounts, and would put new volumes apart from the sidecars' data.
  const nodeId = sidecarsIn(first.spec).length > 0 && pinnedNode(tx, { ...first, slot });
  if (nodeId) return { slot, nodeId };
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

/** The nodes of a global service: those that run it, as `stack exec` counts them, and then those that did. */
function replicaNodes(tx: ReadTx, service: Service, tasks: readonly Task[]): Node[] {
  const nodes = [...tx.all('node')].sort((a, b) => (a.id < b.id ? -1 : 1));
  if (tasks.length === 0) return nodes.filter((node) => acceptsTasks(service, node));
  const used = new Set(tasks.map(({ nodeId }) => nodeId));
  const started = tasks.filter((task) => occupies(task) && stateOf(task) >= TaskState.STARTING);
  const running = new Set(started.map(({ nodeId }) => nodeId));
  return [
    ...nodes.filter(({ id }) => running.has(id)),
    ...nodes.filter(
      (node) => used.has(node.id) && !running.has(node.id) && keepsTasks(service, node),
    ),
  ];
}
