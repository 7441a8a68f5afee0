// The policy judges a spec once. Permits keep a deployer's tasks from volumes that appear afterwards.
import {
  belongsTo,
  copyRefusal,
  includesStack,
  shareRemedy,
} from '../../../common/data/volume-origin.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import type { StackMount, VolumeAccess } from '../../../proto/gen/swarm/volume_access.ts';
import { VolumePermit } from '../../../proto/gen/swarm/volumes.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { nodeName } from '../nodes/node-name.ts';
import { owningStackOfTask } from '../owners.ts';
import { mountsIn } from '../specs/specs.ts';
import { taskName } from '../tasks/task-name.ts';
import {
  accessOf,
  coverAllCopies,
  declaredOrigin,
  isGrant,
  isGranted,
  originsOf,
  sharedWith,
  templatesOver,
} from './access.ts';
import { claimId } from './claims.ts';
import { expandSource } from './local-volumes.ts';
import { containerMounts, isTemplate, type NamedMount } from './named-mounts.ts';

interface TaskMount extends NamedMount {
  readonly access: VolumeAccess;
  /** Set if a deployer with a list of stacks wrote the mount. */
  readonly confined: StackMount | undefined;
  /** By expanded name. A permit reads all copies, and the scheduler asks for every node. */
  readonly permits: Map<string, VolumePermit>;
}

/** Why a task may not mount its volumes on a node. */
export type NodeRefusal = (nodeId: string) => string | undefined;

/** For a task that is being assigned. Confined permits come first, since a node uses the first of a name. */
export function permitsOf(tx: ReadTx, task: Task): VolumePermit[] {
  return taskMounts(tx, task)
    .flatMap((mount) => permitOn(tx, task, mount, task.nodeId) ?? [])
    .sort((a, b) => b.confinedStack.length - a.confinedStack.length);
}

/** Undefined for a task without confined mounts. */
export function ownerRefusal(tx: ReadTx, task: Task): NodeRefusal | undefined {
  const mounts = taskMounts(tx, task).filter(({ confined }) => confined);
  if (mounts.length === 0) return undefined;
  return (nodeId) => mounts.map((mount) => refusalOn(tx, task, mount, nodeId)).find(Boolean);
}

/** A node below feature level 3 stores no origin, so the task's own copy would later look foreign. */
export function coverUnlabelledCopies(tx: WriteTx, task: Task): void {
  for (const { access, mount } of taskMounts(tx, task))
    if (access.stack !== declaredOrigin(mount).stack) coverAllCopies(tx, access.id);
}

function taskMounts(tx: ReadTx, task: Task): TaskMount[] {
  return containerMounts({ mounts: mountsIn(task.spec) }, task.serviceAnnotations).flatMap(
    ({ key, mount }) => {
      const stack = owningStackOfTask(tx, task) ?? '';
      const confinedIn = ({ mounts }: VolumeAccess) =>
        mounts.find((one) => one.stack === stack && !isGrant(one));
      // A task may combine the template of one spec with the labels of another.
      const access =
        tx.get('volumeAccess', key) ??
        (isTemplate(key) ? templatesOver(tx, key).find(confinedIn) : undefined);
      if (!access) return [];
      const confined = isGranted(access, { stack, mount }) ? undefined : confinedIn(access);
      return [{ key, mount, access, confined, permits: new Map() }];
    },
  );
}

function permitOn(
  tx: ReadTx,
  task: Task,
  use: TaskMount,
  nodeId: string,
): VolumePermit | undefined {
  const node = tx.get('node', nodeId) ?? { id: nodeId };
  const name = expandSource(
    use.mount.source,
    { ...task, name: taskName({ ...task, nodeId }) },
    node,
  );
  if (!name) return undefined;
  const permit = use.permits.get(name) ?? permitFor(tx, task, use, name);
  use.permits.set(name, permit);
  return permit;
}

function permitFor(tx: ReadTx, task: Task, use: TaskMount, name: string): VolumePermit {
  const access = accessOf(tx, name, new Map()) ?? use.access;
  const stack = use.confined?.stack ?? '';
  const shared = [...use.access.sharedWith, ...sharedWith(access, originsOf(tx, name))];
  const isKept = [access, use.access].some(({ keptBy }) => keptBy.includes(task.serviceId));
  return VolumePermit.fromPartial({
    name,
    stack: access.stack,
    confinedStack: isKept || includesStack(shared, stack) ? '' : stack,
    coversAllCopies: access.coversAllCopies,
  });
}

function refusalOn(tx: ReadTx, task: Task, use: TaskMount, nodeId: string): string | undefined {
  const permit = permitOn(tx, task, use, nodeId);
  if (!permit?.confinedStack) return undefined;
  const { name, stack, confinedStack } = permit;
  if (!use.confined?.confinedTo.includes(stack))
    return `volume ${name} ${belongsTo(stack)}: ${shareRemedy(name, confinedStack)}`;
  const stamp = tx.get('claim', claimId(nodeId, name))?.stamp;
  const refusal = stamp && copyRefusal(permit, stamp.origin);
  return refusal && `volume ${name} on ${nodeName(tx, nodeId)} ${refusal}`;
}
