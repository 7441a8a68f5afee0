import { append } from '../../common/base/group-by.ts';
import {
  type Commit,
  explainPlacement,
  localOnlyImagesOf,
  type ReadTx,
} from '../../manager/index.ts';
import type { Task } from '../../proto/gen/swarm/objects.ts';
import { NodeRole, NodeState, TaskState } from '../../proto/gen/swarm/types.ts';
import { nodeOrder } from '../../worker/index.ts';
import { imagesOf } from '../api/service-images.ts';

/** An image that a service needs and no registry has, as reported by the nodes that run its tasks. */
export interface LocalOnlyImage {
  readonly reference: string;
  readonly bytes: number;
  /** Nodes that are up and run the image. */
  readonly users: readonly string[];
  /** Managers that are up, in order of preference for keeping a copy. */
  readonly managers: readonly string[];
  /**
   * Candidates for the second copy in a single-manager swarm, in order: workers that are eligible for a
   * task with the image, and so may access it. Empty with several managers.
   */
  readonly workers: readonly string[];
}

export function localOnlyImages(tx: ReadTx): LocalOnlyImage[] {
  const up = [...tx.all('node')].filter(({ status }) => status?.state === NodeState.READY);
  const isUp = new Set(up.map(({ id }) => id));
  const managers = up.filter(({ role }) => role === NodeRole.MANAGER).map(({ id }) => id);
  const tasks = new Map<string, Task[]>();
  for (const service of tx.all('service')) {
    const needed = imagesOf(service);
    for (const task of tx.find('task', { serviceId: service.id })) {
      for (const { image } of localOnlyImagesOf(task))
        if (needed.includes(image)) append(tasks, image, task);
    }
  }
  const workers = up.filter(({ role }) => role !== NodeRole.MANAGER).map(({ id }) => id);
  /** Nodes that could receive another such task. */
  const openTo = (task: Task) => {
    const closed = new Set(explainPlacement(tx, task).rejections.map(({ nodeId }) => nodeId));
    return workers.filter((id) => !closed.has(id));
  };
  const workersFor = (its: readonly Task[]) => {
    if (managers.length > 1) return [];
    const samples = new Map(its.map((task) => [task.serviceId, task])).values();
    return [...new Set([...samples].flatMap(openTo))];
  };
  return [...tasks].map(([reference, its]) => ({
    reference,
    bytes: Math.max(
      ...its
        .flatMap(localOnlyImagesOf)
        .map(({ image, bytes }) => (image === reference ? bytes : 0)),
    ),
    users: its.filter((task) => isRunning(task) && isUp.has(task.nodeId)).map((one) => one.nodeId),
    managers: nodeOrder(reference, managers),
    workers: nodeOrder(reference, workersFor(its)),
  }));
}

/** Whether a local-only image may be new or, if there is any, have lost a copy. */
export function mayLackCopies({ changes, restored }: Commit, hasImages: boolean): boolean {
  return (
    restored ||
    changes.some((change) => {
      if (change.kind === 'task') return localOnlyImagesOf(change.object).length > 0;
      if (change.kind !== 'node' || !hasImages) return false;
      if (change.type !== 'update') return true;
      const { object, old } = change;
      return (
        object.status?.state !== old.status?.state ||
        object.role !== old.role ||
        object.spec?.availability !== old.spec?.availability
      );
    })
  );
}

function isRunning({ desiredState, status }: Task): boolean {
  return status?.state === TaskState.RUNNING && desiredState <= TaskState.RUNNING;
}
