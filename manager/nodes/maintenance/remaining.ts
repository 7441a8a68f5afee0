import { isBindName } from '../../../common/data/volume-stamp.ts';
import type { Node, Task, VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { isDown } from '../../model/nodes/nodes.ts';
import { isGlobal } from '../../model/specs/modes.ts';
import { hasEnded, isRunnable, mayBeRunning } from '../../model/tasks/tasks.ts';
import { type SlotUse, usesOf } from '../../model/volumes/claims.ts';
import { firstTask, serviceVolumes } from '../../model/volumes/local-volumes.ts';
import { locateVolumes } from '../../model/volumes/locate-volume.ts';
import type { ReadTx } from '../../store/types.ts';

/** A volume that keeps the drain from finishing, with a slot that needs it. */
export interface RemainingVolume extends SlotUse {
  readonly claim: VolumeClaim;
  /** Undefined while no task of its slots is meant to run. */
  readonly task: Task | undefined;
}

/** What is still on a node that is being drained. */
export interface Remaining {
  readonly tasks: readonly Task[];
  /** They stop last, and do not keep the drain from finishing. */
  readonly globalTasks: readonly Task[];
  readonly volumes: readonly RemainingVolume[];
}

export function remainingOn(tx: ReadTx, node: Node, moveVolumes: boolean): Remaining {
  const tasks: Task[] = [];
  const globalTasks: Task[] = [];
  for (const task of tx.find('task', { nodeId: node.id })) {
    // Attachments belong to standalone containers, which no drain stops.
    if (task.serviceId === '' || hasEnded(task) || isDown(node)) continue;
    if (!isRunnable(task) && !mayBeRunning(task)) continue;
    const service = tx.get('service', task.serviceId);
    (service && isGlobal(service) ? globalTasks : tasks).push(task);
  }
  const claims = tx.find('claim', { nodeId: node.id }).filter(({ isMissing }) => !isMissing);
  const unbound = unboundUses(tx, claims);
  const volumes = claims.flatMap((claim) => {
    const moves = moveVolumes && !isBindName(claim.volume);
    const users = [...usesOf(tx, claim), ...(unbound.get(claim.id) ?? [])]
      .filter(({ volume }) => moves || volume.policy === 'pin')
      .map((use) => ({ ...use, claim, task: taskOf(tx, use) }));
    return users.find(({ task }) => task) ?? users[0] ?? [];
  });
  volumes.sort((a, b) => (a.claim.volume < b.claim.volume ? -1 : 1));
  return { tasks, globalTasks, volumes };
}

/** By slot and not by node: a pinned task that waits for its restart has no node. */
function taskOf(tx: ReadTx, { service, owner }: SlotUse): Task | undefined {
  const tasks = tx.find('task', { slot: { serviceId: service.id, slot: owner.slot } });
  return tasks.find((task) => isRunnable(task) && !hasEnded(task));
}

/** By claim id: services that need the copy and have not run with it, as a cron job before its first run. */
function unboundUses(tx: ReadTx, claims: readonly VolumeClaim[]): Map<string, SlotUse[]> {
  const uses = new Map<string, SlotUse[]>();
  const names = new Set(claims.map(({ volume }) => volume));
  for (const service of names.size > 0 ? tx.all('service') : []) {
    if (!serviceVolumes(service).some(({ name }) => names.has(name))) continue;
    for (const { volume, location } of locateVolumes(tx, firstTask(service))) {
      const [copy, other] = location.copies;
      if (volume.claim || location.kind !== 'at' || !copy || other || copy.stamp?.isRemote)
        continue;
      uses.set(copy.id, [{ owner: volume.owner, service, volume }]);
    }
  }
  return uses;
}
