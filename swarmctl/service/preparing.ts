import type { NodeObject, ServiceObject, TaskObject } from '../api-types.ts';
import { naturalCompare } from '../output/human.ts';

/** More would push what matters off the screen. */
const LINES_MAX = 10;
/** What is no terminal keeps every line. */
const LOGGED_EVERY_MS = 30_000;
const NODE_ID = /[a-z0-9]{25}/;

/** `(212 of 480 MB, from <node id>)` while the image of the task comes, or nothing. */
export function arrivalOf({ Status }: TaskObject): string {
  const [, arrival = ''] = /^preparing (\(.*\))$/.exec(Status.Message) ?? [];
  return Status.State === 'preparing' ? arrival : '';
}

/** The node that the image comes from; undefined for the registry. */
export function sourceOf(task: TaskObject): string | undefined {
  return NODE_ID.exec(arrivalOf(task))?.[0];
}

export function withNodeName(arrival: string, nameOf: (nodeId: string) => string): string {
  return arrival.replace(NODE_ID, nameOf);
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
    .filter((task) => arrivalOf(task) !== '')
    .map((task) => {
      const name = task.Slot ? `${Spec.Name}.${task.Slot}` : Spec.Name;
      const arrival = withNodeName(arrivalOf(task), nameOf);
      return `  ${name} on ${nameOf(task.NodeID ?? '')}: preparing ${arrival}`;
    })
    .sort(naturalCompare);
  const more = lines.length - LINES_MAX;
  return more > 0 ? [...lines.slice(0, LINES_MAX), `  ${more} more are preparing`] : lines;
}
