import type { Node, Service } from '../../../proto/gen/swarm/objects.ts';
import { attributeOf } from '../../model/nodes/constraint.ts';
import { spreadLabels } from '../scheduler/spread-tree.ts';

/**
 * Counts a service's tasks per branch of its placement tree. The service's imbalance is the sum of
 * the squared counts at each level, compared from the outermost spread preference down to the nodes.
 */
export class Spread {
  readonly #labels: readonly string[];
  readonly #counts = new Map<string, number>();
  readonly #paths = new Map<string, readonly string[]>();

  constructor(service: Service) {
    this.#labels = spreadLabels(service.spec?.task?.placement);
  }

  add(node: Node, tasks: number): void {
    for (const branch of this.#path(node)) this.#counts.set(branch, this.#count(branch) + tasks);
  }

  move(from: Node, to: Node): void {
    this.add(from, -1);
    this.add(to, 1);
  }

  /** Negative if moving one task lowers the imbalance, positive if it raises it. */
  effectOfMove(from: Node, to: Node): number {
    return this.#compare(to, from, 1);
  }

  /** Sorts the nodes in the fullest branches first. */
  fullestFirst(a: Node, b: Node): number {
    return this.#compare(b, a, 0);
  }

  /** The difference at the first level at which the two nodes' branches differ in size. */
  #compare(a: Node, b: Node, addedToA: number): number {
    const others = this.#path(b);
    for (const [level, branch] of this.#path(a).entries()) {
      const other = others[level] ?? branch;
      const difference = this.#count(branch) + addedToA - this.#count(other);
      if (branch !== other && difference !== 0) return difference;
    }
    return 0;
  }

  #count(branch: string): number {
    return this.#counts.get(branch) ?? 0;
  }

  #path(node: Node): readonly string[] {
    const known = this.#paths.get(node.id);
    if (known) return known;
    const values = [...this.#labels.map((label) => attributeOf(node, label) ?? ''), node.id];
    const path = values.map((_, level) => JSON.stringify(values.slice(0, level + 1)));
    this.#paths.set(node.id, path);
    return path;
  }
}
