import type { NodeRejection, Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskReason } from '../../../proto/gen/swarm/types.ts';
import { capacityFilter, maxReplicasFilter, resourceFilter } from './filters/capacity.ts';
import { constraintFilter } from './filters/constraint.ts';
import { allowListsFilter, routesFilter } from './filters/feature-level.ts';
import type { Check, Filter, FilterContext } from './filters/filter.ts';
import { addressFilter, encryptionFilter, hostPortFilter } from './filters/networks.ts';
import { platformFilter } from './filters/platform.ts';
import { pluginFilter } from './filters/plugin.ts';
import { readyFilter } from './filters/ready.ts';
import { holdFilter, volumeClaimFilter, volumeOwnerFilter } from './filters/volumes.ts';
import type { NodeInfo } from './node-info.ts';

/** In the order in which they are asked; the first that refuses is the reason. */
const FILTERS: readonly Filter[] = [
  holdFilter,
  volumeOwnerFilter,
  volumeClaimFilter,
  readyFilter,
  resourceFilter,
  pluginFilter,
  encryptionFilter,
  constraintFilter,
  platformFilter,
  routesFilter,
  allowListsFilter,
  hostPortFilter,
  maxReplicasFilter,
  addressFilter,
  capacityFilter,
];

export interface Summary {
  /** "no suitable node (...)", or what keeps the task from its data. */
  readonly summary: string;
  readonly reason: TaskReason;
}

/** Every filter that has something to say about one task. */
export class Pipeline {
  readonly #checks: { readonly filter: Filter; readonly check: Check }[] = [];

  constructor(task: Task, context: FilterContext) {
    for (const filter of FILTERS) {
      const check = filter.prepare(task, context);
      if (check) this.#checks.push({ filter, check });
    }
  }

  passes(info: NodeInfo): boolean {
    return this.#checks.every(({ check }) => check.passes(info));
  }

  /** Why the node cannot take the task; undefined when it can. */
  reject(info: NodeInfo): NodeRejection | undefined {
    const failed = this.#checks.find(({ check }) => !check.passes(info));
    if (!failed) return undefined;
    const { wanted, had } = failed.check.why(info);
    return { nodeId: info.node.id, filter: failed.filter.name, wanted, had };
  }

  /** One line on why all nodes refused the task. */
  summarize(rejections: readonly NodeRejection[]): Summary {
    // A hold ends by itself, so it must not prompt a user to release the volume.
    if (rejections.some(({ filter }) => filter === holdFilter.name)) return summarize(rejections);
    const reasonOf = (id: string) => {
      const found = rejections.find(({ nodeId }) => nodeId === id);
      return found && `wanted ${found.wanted}, found ${found.had}`;
    };
    const summary = this.#checks.map(({ check }) => check.explain?.(reasonOf)).find(Boolean);
    return summary ? { summary, reason: TaskReason.DATA_UNAVAILABLE } : summarize(rejections);
  }
}

/** "no suitable node (A; B)", the reason that holds for the most nodes first. */
export function summarize(rejections: readonly NodeRejection[]): Summary {
  const counts = new Map<string, number>();
  for (const { filter } of rejections) counts.set(filter, (counts.get(filter) ?? 0) + 1);
  const parts = FILTERS.filter(({ name }) => counts.has(name))
    .map((filter) => ({ filter, count: counts.get(filter.name) as number }))
    .sort((a, b) => b.count - a.count)
    .map(({ filter, count }) => filter.summary(count, rejections.filter(isBy(filter))));
  return {
    summary: parts.length > 0 ? `no suitable node (${parts.join('; ')})` : 'no suitable node',
    reason: counts.has(addressFilter.name) ? TaskReason.NO_ADDRESS : TaskReason.NO_NODE,
  };
}

function isBy({ name }: Filter): (rejection: NodeRejection) => boolean {
  return ({ filter }) => filter === name;
}
