import { isDeepStrictEqual } from 'node:util';
import { type AllowLists, allowListKey, allowListOf } from '../../../common/edge/allow-lists.ts';
import { protocolName } from '../../../common/edge/published-ports.ts';
import type { NetDriverApi } from '../../../netdriver/index.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import type { Container, EngineApi } from '../../engine/types.ts';
import { renewGrants } from '../grants.ts';

interface Components {
  readonly engine: Pick<EngineApi, 'setAllowLists'>;
  readonly netdriver: Pick<NetDriverApi, 'renewGrant'>;
}

/** Keeps the allow lists of a task's container equal to those of the task. */
export class TaskAllowLists {
  readonly #components: Components;
  readonly #container: () => Container | undefined;
  #task: Task;
  /** The lists last given to the engine, which may not have applied them yet. */
  #sent:
    | { readonly id: string; readonly lists: AllowLists; readonly applied: Promise<void> }
    | undefined;

  constructor(components: Components, task: Task, container: () => Container | undefined) {
    this.#components = components;
    this.#task = task;
    this.#container = container;
  }

  update(task: Task): void {
    this.#task = task;
  }

  /** Resolves when the container has the lists, or at once while there is none. */
  async apply(): Promise<void> {
    const lists = allowListsOf(this.#task);
    const container = lists && this.#container();
    if (!lists || !container) return;
    const sent = this.#sent?.id === container.id ? this.#sent : undefined;
    if (isDeepStrictEqual(sent?.lists ?? container.allowLists, lists)) return sent?.applied;
    // First, because the engine stores the grants, which have the lists of ingress ports.
    renewGrants(this.#components.netdriver, this.#task);
    const applied = this.#components.engine.setAllowLists(container.id, lists);
    this.#sent = { id: container.id, lists, applied };
    await applied;
  }
}

/** The lists of all the task's published ports; undefined if none of them ever had one. */
function allowListsOf({ endpoint }: Task): AllowLists | undefined {
  if (!endpoint?.ports.some(({ allow }) => allow)) return undefined;
  const lists: Record<string, readonly string[]> = {};
  for (const port of endpoint.ports) {
    const key = allowListKey(protocolName(port), port.publishedPort, port.targetPort);
    // Ports without a number may share a key, and then share a list.
    if (!lists[key]?.length) lists[key] = allowListOf(port);
  }
  return lists;
}
