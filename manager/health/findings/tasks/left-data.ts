// Tasks that run without data that exists elsewhere. The records decide, so a restart changes nothing.

import { MANY_WRITERS, VOLUME_POLICY_LABEL } from '../../../../common/data/volume-policy.ts';
import { isBindName } from '../../../../common/data/volume-stamp.ts';
import { advise, sentences } from '../../../../common/remedies/advise.ts';
import { command } from '../../../../common/remedies/commands.ts';
import {
  VolumeMove_Phase as Phase,
  type Service,
  type Task,
  type VolumeClaim,
} from '../../../../proto/gen/swarm/objects.ts';
import { createdAt } from '../../../model/meta.ts';
import { nodeName } from '../../../model/nodes/node-name.ts';
import { hasClients } from '../../../model/specs/modes.ts';
import { byAge, isRunnable } from '../../../model/tasks/tasks.ts';
import { includesOwner, type TaskVolume, taskVolumes } from '../../../model/volumes/claims.ts';
import { copyState, pinnedUsers, rivalsOf } from '../../../model/volumes/copy-state.ts';
import {
  type LocalVolume,
  localVolumesOf,
  serviceVolumes,
} from '../../../model/volumes/local-volumes.ts';
import { mayRunAt } from '../../../model/volumes/locate-volume.ts';
import { describeData } from '../../../model/volumes/obstacles.ts';
import { claimName } from '../../../model/volumes/resolve-claim.ts';
import type { ReadTx } from '../../../store/types.ts';
import type { Context } from '../context.ts';
import { listOf } from '../describe.ts';
import { isHeldBack, LATER } from '../last-resort.ts';
import type { SlotProblem } from './slot-problem.ts';
import { slotsOf } from './slot-problems.ts';

const SEPARATE_COPIES = `Copies on different nodes are not synchronized. "swarmctl volume ls --cluster" shows them. To share one, mount it by its name with ${MANY_WRITERS}.`;

/** An error for a slot that should have one copy, and a warning for copies that are separate by design. */
export function leftDataProblems({ tx, now }: Context, service: Service): SlotProblem[] {
  if (serviceVolumes(service).length === 0) return [];
  // Between its runs, a cron job is judged by its last task.
  const tasks = service.cronStatus
    ? tx.find('task', { serviceId: service.id }).toSorted(byAge).slice(-1)
    : slotsOf({ tx }, service).flatMap((slot) => slot.findLast(isRunnable) ?? []);
  return tasks.flatMap(
    (task) =>
      splitData(tx, service, task, now) ??
      separateCopy(tx, task) ??
      scaledApart(tx, service, task) ??
      [],
  );
}

function splitData(tx: ReadTx, service: Service, task: Task, now: number): SlotProblem | undefined {
  if (!localVolumesOf(service, task).some(hasOneCopy)) return undefined;
  for (const volume of taskVolumes(tx, task).filter(hasOneCopy)) {
    const { claim, policy } = volume;
    if (!claim || claim.stamp?.isRemote || copyState(claim) === 'missing') continue;
    // A pinned slot leaves a copy only by a user's decision, or unknown to a restored store.
    const copies = policy === 'pin' ? rivalsOf(tx, claim) : leftCopies(tx, task, volume);
    const [other] = copies;
    if (!other) continue;
    const [there, here] = [claimName(tx, other), claimName(tx, claim)];
    const keep =
      copies.length > 1 || other.owners.length > 0
        ? command('adopt-copy', here)
        : command('release-volume', there);
    const first = mayRunAt(tx, task, other) ? '' : ", change the service's constraints and run";
    const nodes = listOf(copies, ({ nodeId }) => nodeName(tx, nodeId));
    return {
      kind: 'data-left-behind',
      severity: 'error',
      task,
      since: Math.max(createdAt(claim), createdAt(other)),
      text: `lacks the data that ${describeData(volume.name)} has on ${nodes}`,
      details:
        policy === 'pin'
          ? []
          : ['with the label swarm.volume.policy=pin, tasks wait for their data instead'],
      ...sentences(
        advise`To use that copy instead${first}: ${command('adopt-copy', there)}.`,
        isHeldBack(tx.get('node', other.nodeId), now, keep)
          ? `Start ${nodeName(tx, other.nodeId)} first. ${LATER}`
          : advise`To go on without it: ${keep}.`,
      ),
    };
  }
  return undefined;
}

function hasOneCopy({ policy, isPerNode }: LocalVolume): boolean {
  return policy === 'pin' || !isPerNode;
}

/** The copies that the slot used before, and those that it would have taken if their nodes had been available. */
function leftCopies(tx: ReadTx, task: Task, volume: TaskVolume): VolumeClaim[] {
  const { claim, name, owner } = volume;
  return undecidedCopies(tx, volume).filter((other) => {
    if (!claim || !other.stamp || wasMovedUnstamped(tx, other)) return false;
    if (includesOwner(other.formerOwners, owner)) return true;
    if (isBindName(name) || createdAt(other) >= createdAt(claim)) return false;
    const isNodeCopy = other.stamp.users.length > 0 && pinnedUsers(other).length === 0;
    return !isNodeCopy && mayRunAt(tx, task, other);
  });
}

/** The other copies of that name, unless a user has released them, or chosen the slot's own. */
function undecidedCopies(tx: ReadTx, { claim, name }: TaskVolume): VolumeClaim[] {
  if (claim?.isRestored || claim?.stamp?.isRemote) return [];
  return tx
    .find('claim', { volume: name })
    .filter(({ id, isReleased, stamp }) => id !== claim?.id && !isReleased && !stamp?.isRemote)
    .filter((other) => copyState(other) === 'current' && tx.get('node', other.nodeId));
}

/** The source of a move by 0.2.0 looks like unrelated data. */
function wasMovedUnstamped(tx: ReadTx, { volume, nodeId }: VolumeClaim): boolean {
  return tx
    .find('move', { volume })
    .some(
      (move) => !move.isStamped && move.fromNodeId === nodeId && move.phase === Phase.COMPLETED,
    );
}

/** The scheduler's warnings, while they still hold. */
function separateCopy(tx: ReadTx, task: Task): SlotProblem | undefined {
  const [text, ...details] = (task.volumePlacement?.warnings ?? []).filter((warning) =>
    taskVolumes(tx, task)
      .filter(({ name, claim }) => warning.includes(` ${name} `) && !claim?.isRestored)
      .some((volume) => warning.endsWith('vanished') || undecidedCopies(tx, volume).length > 0),
  );
  if (!text) return undefined;
  return {
    kind: 'data-left-behind',
    severity: 'warning',
    task,
    since: createdAt(task),
    text,
    details,
    advice: SEPARATE_COPIES,
  };
}

/** A replica that was added to a service with pinned data, and answers clients from a copy of its own. */
function scaledApart(tx: ReadTx, service: Service, task: Task): SlotProblem | undefined {
  if (!hasClients(service.spec) || task.slot <= 1 || !task.nodeId) return undefined;
  for (const { name, policy, isPerNode, isWritable, claim } of taskVolumes(tx, {
    ...task,
    slot: 1,
  })) {
    if (policy !== 'pin' || !isPerNode || !isWritable || isBindName(name)) continue;
    if (!claim || claim.nodeId === task.nodeId || claim.stamp?.isRemote) continue;
    return {
      kind: 'data-left-behind',
      severity: 'warning',
      task,
      since: createdAt(task),
      text: `serves clients without the data that ${describeData(name)} has on ${nodeName(tx, claim.nodeId)}`,
      details: [`if a copy per node is intended, label the mount ${VOLUME_POLICY_LABEL}=any`],
      advice: SEPARATE_COPIES,
    };
  }
  return undefined;
}
