import { isDeepStrictEqual } from 'node:util';
import {
  AssignmentChange_AssignmentAction as Action,
  type AssignmentChange,
} from '../../../../proto/gen/swarm/dispatcher.ts';
import type { Service, Task } from '../../../../proto/gen/swarm/objects.ts';
import type { TaskSampling } from '../../../../proto/gen/swarm/samples.ts';
import { scalesToZero } from '../../../model/services/autoscale.ts';
import { hasEnded } from '../../../model/tasks/tasks.ts';
import type { ReadTx, Store, StoreChange } from '../../../store/types.ts';

/** Undefined for a service that is not sampled. */
export function samplingOf(service: Service | undefined): TaskSampling | undefined {
  if (!service?.spec?.canary && !service?.spec?.autoscale) return undefined;
  return { serviceId: service.id, watchesDirectTraffic: scalesToZero(service.spec) };
}

/** The nodes that must hear of a changed policy, which changes none of their tasks. */
export function nodesToResample(store: Pick<Store, 'view'>, change: StoreChange): string[] {
  if (change.kind !== 'service' || change.type !== 'update') return [];
  if (isDeepStrictEqual(samplingOf(change.old), samplingOf(change.object))) return [];
  return store.view((tx) =>
    tx.find('task', { serviceId: change.object.id }).map(({ nodeId }) => nodeId),
  );
}

/** The services that one node has been asked to sample. */
export class SentSampling {
  #sent: ReadonlyMap<string, TaskSampling> = new Map();

  /** `tasks` are all of the node's. */
  reconcile(tx: ReadTx, tasks: Iterable<Task>): AssignmentChange[] {
    const wanted = new Map<string, TaskSampling>();
    for (const task of tasks) {
      const sampling =
        !hasEnded(task) && !task.isReserve && samplingOf(tx.get('service', task.serviceId));
      if (sampling) wanted.set(task.serviceId, sampling);
    }
    const changes: AssignmentChange[] = [];
    for (const [id, sampling] of this.#sent) {
      if (!wanted.has(id)) changes.push(assignment(Action.REMOVE, sampling));
    }
    for (const [id, sampling] of wanted) {
      if (!isDeepStrictEqual(this.#sent.get(id), sampling))
        changes.push(assignment(Action.UPDATE, sampling));
    }
    this.#sent = wanted;
    return changes;
  }
}

function assignment(action: Action, sampling: TaskSampling): AssignmentChange {
  return { action, assignment: { item: { $case: 'sampling', sampling } } };
}
