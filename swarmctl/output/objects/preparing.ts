import type { NodeObject, ServiceObject, TaskObject } from '../../../common/api/docker/objects.ts';
import {
  type PullProgress,
  pullProgressIn,
  pullProgressText,
} from '../../../common/docker/images/pull-progress.ts';
import { naturalCompare } from '../human.ts';

/** More would push what matters off the screen. */
const LINES_MAX = 10;
/** What is no terminal keeps every line. */
const LOGGED_EVERY_MS = 30_000;

/** While the image of the task comes. */
export function pullProgressOf({ Status }: TaskObject): PullProgress | undefined {
  return Status.State === 'preparing' ? pullProgressIn(Status.Message ?? '') : undefined;
}

/** `(212 of 480 MB, from worker-2)`, or nothing. */
export function pullProgressNote(task: TaskObject, nameOf: (nodeId: string) => string): string {
  const arrival = pullProgressOf(task);
  return arrival ? `(${pullProgressText(arrival, nameOf)})` : '';
}

export function nodeName({ ID, Spec, Description }: NodeObject): string {
  return Spec?.Name || Description?.Hostname || ID;
}

/** How far the images of tasks are: as often as it changes for a terminal, else now and then. */
export class PreparingLines {
  readonly #everyMs: number;
  #lines: readonly string[] = [];
  #at = Number.NEGATIVE_INFINITY;

  constructor({ isTerminal }: { isTerminal: boolean }) {
    this.#everyMs = isTerminal ? 0 : LOGGED_EVERY_MS;
  }

  next(
    service: ServiceObject,
    tasks: readonly TaskObject[],
    nodes: readonly NodeObject[],
  ): readonly string[] {
    const lines = preparingLines(service, tasks, nodes);
    if (lines.length === 0) return lines;
    if (performance.now() - this.#at >= this.#everyMs) {
      this.#at = performance.now();
      this.#lines = lines;
    }
    return this.#lines;
  }
}

/** A line for each task whose image is on its way: `web.2 on worker-1: preparing (…)`. */
function preparingLines(
  { Spec }: ServiceObject,
  tasks: readonly TaskObject[],
  nodes: readonly NodeObject[],
): string[] {
  const names = new Map(nodes.map((node) => [node.ID, nodeName(node)]));
  const nameOf = (nodeId: string) => names.get(nodeId) ?? nodeId;
  const lines = tasks
    .filter((task) => pullProgressOf(task) !== undefined)
    .map((task) => {
      const name = task.Slot ? `${Spec.Name}.${task.Slot}` : Spec.Name;
      const arrival = pullProgressNote(task, nameOf);
      return `  ${name} on ${nameOf(task.NodeID ?? '')}: preparing ${arrival}`;
    })
    .sort(naturalCompare);
  const more = lines.length - LINES_MAX;
  return more > 0 ? [...lines.slice(0, LINES_MAX), `  ${more} more are preparing`] : lines;
}
