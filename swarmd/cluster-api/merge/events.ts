import type { Clock, Timer } from '../../../common/async/clock.ts';
import type { Filters } from '../../api/http/filters.ts';
import { EVENT_FILTERS } from '../../api/routes/system/events.ts';
import type { ClusterNode } from '../../node-rpc/nodes.ts';

/** A line of GET /events. */
export interface EventLine {
  readonly Type: string;
  readonly Actor: { readonly ID: string; readonly Attributes: Readonly<Record<string, string>> };
  readonly scope: string;
  readonly timeNano: number;
}

/** Adds the node attributes of classic Swarm to an event. */
export function eventInCluster<T extends EventLine>(event: T, { id, ip, name }: ClusterNode): T {
  if (event.scope === 'swarm') return event;
  const node = { 'node.id': id, 'node.ip': ip, 'node.name': name };
  return {
    ...event,
    Actor: { ...event.Actor, Attributes: { ...event.Actor.Attributes, ...node } },
  };
}

/** Node-local object types, which are named `NODE/NAME`. */
const OF_NODES = ['container', 'network', 'volume'];

/** Translates filters for a node, which knows its objects without the `NODE/` prefix. */
export function eventFilters(
  filters: Filters,
  { name }: Pick<ClusterNode, 'name'>,
): Record<string, readonly string[]> {
  const own = (value: string) =>
    value.startsWith(`${name}/`) ? value.slice(name.length + 1) : value;
  const given = EVENT_FILTERS.filter((key) => filters.has(key)).map((key) => {
    const values = filters.values(key);
    return [key, OF_NODES.includes(key) ? values.map(own) : values];
  });
  return Object.fromEntries(given);
}

/** How long an event waits for earlier events from other nodes. */
export const REORDER_WINDOW_MS = 100;

/** Sorts events from several sources by time, within the reorder window. */
export class EventOrder<T extends EventLine> {
  readonly #clock: Clock;
  readonly #emit: (event: T) => void;
  readonly #waiting: T[] = [];
  #timer: Timer | undefined;

  constructor(clock: Clock, emit: (event: T) => void) {
    this.#clock = clock;
    this.#emit = emit;
  }

  add(event: T): void {
    this.#waiting.push(event);
    this.#timer ??= this.#clock.setTimer(REORDER_WINDOW_MS, () => this.flush());
  }

  /** Emits all buffered events. */
  flush(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    const ready = this.#waiting.splice(0).sort((a, b) => a.timeNano - b.timeNano);
    for (const event of ready) this.#emit(event);
  }
}
