import {
  type PullProgress,
  pullProgressIn,
  pullProgressText,
} from '../../../common/docker/images/pull-progress.ts';
import { type Commit, nodeName, type ReadTx } from '../../../manager/index.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import type { ApiEvent } from './event-hub.ts';

/** However many nodes an image comes to, there is one event for its service in so long. */
const INTERVAL_MS = 10_000;

interface Arrival {
  readonly task: Task;
  /** Of one. */
  readonly share: number;
  readonly image: PullProgress;
}

/** Tells how far the images are that the tasks of a service wait for: that of the slowest task. */
export class PullEvents {
  /** By service id. */
  readonly #toldAt = new Map<string, number>();

  of(commit: Commit, tx: ReadTx, now: number): ApiEvent[] {
    if (!commit.changes.some(({ kind }) => kind === 'task')) return [];
    const moved = commit.changes.flatMap(({ kind, object, type }) =>
      kind === 'task' && type === 'update' && arrivalOf(object) ? [object.serviceId] : [],
    );
    return [...new Set(moved)].flatMap((serviceId) => {
      if (now - (this.#toldAt.get(serviceId) ?? 0) < INTERVAL_MS) return [];
      for (const [id, at] of this.#toldAt) if (now - at > INTERVAL_MS) this.#toldAt.delete(id);
      this.#toldAt.set(serviceId, now);
      return event(tx, serviceId, now);
    });
  }
}

function event(tx: ReadTx, serviceId: string, now: number): ApiEvent[] {
  const arrivals = tx.find('task', { serviceId }).flatMap((task) => arrivalOf(task) ?? []);
  const [slowest] = arrivals.sort((a, b) => a.share - b.share);
  if (!slowest) return [];
  const nameOf = (nodeId: string) => nodeName(tx, nodeId);
  const { serviceAnnotations, nodeId } = slowest.task;
  const attributes = {
    name: serviceAnnotations?.name ?? '',
    node: nameOf(nodeId),
    progress: pullProgressText(slowest.image, nameOf),
    tasks: String(arrivals.length),
  };
  const what = { type: 'service', action: 'prepare', id: serviceId } as const;
  return [{ ...what, attributes, scope: 'swarm', timeMs: now }];
}

function arrivalOf(task: Task): Arrival | undefined {
  const { message = '', state } = task.status ?? {};
  const image = state === TaskState.PREPARING ? pullProgressIn(message) : undefined;
  return image && { task, share: image.current / Math.max(image.total, 1), image };
}
