import type { Node, Service, Task, VolumeClaim } from '../../proto/gen/swarm/objects.ts';
import { hasEnded, isDown, isGlobal, isRunnable, mayBeRunning } from '../orchestrator/facts.ts';
import { taskVolumes } from '../store/claims.ts';
import type { ReadTx } from '../store/types.ts';

/** A volume that keeps the drain from finishing, with a service that owns it. */
export interface RemainingVolume {
  readonly claim: VolumeClaim;
  readonly service: Service;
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
  const volumes = tx.find('claim', { nodeId: node.id }).flatMap((claim) => {
    const users = usersOf(tx, claim);
    const user = moveVolumes
      ? (users.find(({ task }) => task) ?? users[0])
      : users.find(({ task }) => task && isPinnedBy(tx, task, claim));
    return user ?? [];
  });
  volumes.sort((a, b) => (a.claim.volume < b.claim.volume ? -1 : 1));
  return { tasks, globalTasks, volumes };
}

/** By slot and not by node: a pinned task that waits for its restart has no node. */
function usersOf(tx: ReadTx, claim: VolumeClaim): RemainingVolume[] {
  return claim.owners.flatMap(({ service: name, slot }) =>
    tx.find('service', { name }).map((service) => {
      const tasks = tx.find('task', { slot: { serviceId: service.id, slot } });
      return { claim, service, task: tasks.find((task) => isRunnable(task) && !hasEnded(task)) };
    }),
  );
}

function isPinnedBy(tx: ReadTx, task: Task, { id }: VolumeClaim): boolean {
  return taskVolumes(tx, task).some(({ claim, policy }) => claim?.id === id && policy === 'pin');
}
