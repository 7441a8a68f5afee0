import type { Steps } from '../../../../common/async/time-slices.ts';
import type { Node, Task } from '../../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import { attributeOf } from '../../../model/nodes/constraint.ts';
import { promotedCanary } from '../../../model/services/canary.ts';
import { isDirty } from '../../../model/services/dirty.ts';
import { stateOf } from '../../../model/tasks/tasks.ts';
import { oneWriterVolumes } from '../../../model/volumes/local-volumes.ts';
import { Heap } from '../../scheduler/heap.ts';
import { spreadLabels } from '../../scheduler/spread-tree.ts';
import type { Plan } from '../plan.ts';

const WORST_RANK = 3;

interface Candidate {
  readonly key: string;
  readonly slot: number;
  /** 0 for the best kept: it runs; 1 runs what a canary has superseded; 2 on its way; 3 has no node or does not settle. */
  readonly rank: number;
  /** From the widest placement preference down to the node. Slots without one share a branch. */
  readonly branches: readonly (string | undefined)[];
}

/**
 * Chooses the slots that stay when there are more than `keep`. Slots that do not run go first. Of
 * the others, each time one of the fullest branch of the placement tree goes, which is the one
 * that the scheduler, spreading by the same tree, would have filled last: scaling down and up again
 * comes back to where it was.
 *
 * Pinned slots go from the highest down instead, since a waiting one still has its data. With other
 * local volumes slot 1 stays, which is pinned once it is the only one.
 */
export function* slotsToKeep(
  plan: Plan,
  taken: ReadonlyMap<string, readonly Task[]>,
  keep: number,
): Steps<Set<string>> {
  const kept = new Set<string>();
  if (keep === 0) return kept;
  const volumes = oneWriterVolumes(plan.service);
  if (volumes.some(({ policy }) => policy === 'pin')) {
    return new Set([...taken.keys()].sort((a, b) => Number(a) - Number(b)).slice(0, keep));
  }
  const { pinsByDefault, volumeDefaults } = plan.service;
  const hasDefaults = pinsByDefault || Boolean(volumeDefaults?.mounts.length);
  const keepsFirst = hasDefaults && volumes.length > 0;
  const candidates: Candidate[] = [];
  for (const [key, tasks] of taken) {
    candidates.push(candidate(plan, key, tasks));
    kept.add(key);
    yield;
  }
  candidates.sort((a, b) => a.slot - b.slot);
  for (let rank = WORST_RANK; rank >= 0 && kept.size > keep; rank--) {
    const tree = new Branch(kept);
    for (const candidate of candidates) {
      if (candidate.rank <= rank)
        tree.add(candidate, candidate.rank === rank && !(keepsFirst && candidate.slot === 1));
      yield;
    }
    while (kept.size > keep && tree.highestSlot() !== undefined) {
      tree.dropOne();
      yield;
    }
  }
  return kept;
}

function candidate(plan: Plan, key: string, tasks: readonly Task[]): Candidate {
  const [task] = tasks;
  const node = task && plan.nodeOf(task);
  return {
    key,
    slot: Number(key),
    rank: rankOf(plan, tasks),
    branches: node ? branchesOf(plan, node) : [undefined],
  };
}

function rankOf(plan: Plan, tasks: readonly Task[]): number {
  const [task] = tasks;
  if (!task || tasks.length > 1 || task.nodeId === '') return WORST_RANK;
  if (stateOf(task) > TaskState.RUNNING) return WORST_RANK;
  if (stateOf(task) !== TaskState.RUNNING || task.desiredState !== TaskState.RUNNING) return 2;
  return promotedCanary(plan.service) && isDirty(plan.service, task, plan.nodeOf(task)) ? 1 : 0;
}

function branchesOf(plan: Plan, node: Node): string[] {
  const labels = spreadLabels(plan.service.spec?.task?.placement);
  return [...labels.map((label) => attributeOf(node, label) ?? ''), node.id];
}

/** A subtree of the placement tree, while the slots of one rank are dropped from `kept`. */
class Branch {
  readonly #kept: Set<string>;
  readonly #children = new Map<string | undefined, Branch>();
  /** Its slots of that rank, lowest first. Dropped ones are removed when they come last. */
  readonly #droppable: Candidate[] = [];
  /** Its slots of any rank. */
  #size = 0;
  /** The children with a droppable slot: the fullest first, then the one with the youngest slot. */
  #fullest: Heap<Branch> | undefined;

  constructor(kept: Set<string>) {
    this.#kept = kept;
  }

  /** In the order of the slot numbers, and before the first `dropOne`. */
  add(candidate: Candidate, isDroppable: boolean, level = 0): void {
    this.#size++;
    if (isDroppable) this.#droppable.push(candidate);
    if (level === candidate.branches.length) return;
    const name = candidate.branches[level];
    const child = this.#children.get(name) ?? new Branch(this.#kept);
    this.#children.set(name, child);
    child.add(candidate, isDroppable, level + 1);
  }

  /** Undefined when it has nothing to drop. */
  highestSlot(): number | undefined {
    const slots = this.#droppable;
    while (slots.length > 0 && !this.#kept.has(slots.at(-1)?.key ?? '')) slots.pop();
    return slots.at(-1)?.slot;
  }

  /** Drops the highest slot of the fullest branch of the fullest branch … */
  dropOne(): void {
    this.#size--;
    this.#fullest ??= this.#rankChildren();
    const child = this.#fullest.pop();
    if (!child) {
      this.#kept.delete(this.#droppable.pop()?.key ?? '');
      return;
    }
    child.dropOne();
    if (child.highestSlot() !== undefined) this.#fullest.push(child);
  }

  #rankChildren(): Heap<Branch> {
    const heap = new Heap<Branch>(
      (a, b) => b.#size - a.#size || (b.highestSlot() ?? 0) - (a.highestSlot() ?? 0),
    );
    for (const child of this.#children.values()) {
      if (child.highestSlot() !== undefined) heap.push(child);
    }
    return heap;
  }
}
