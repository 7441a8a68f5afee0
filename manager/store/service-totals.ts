import type { Service } from '../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../proto/gen/swarm/specs.ts';
import { footprintOf, isFrozen, slotCount } from './encoding/footprint.ts';
import { serviceSpecBytes } from './encoding/sizes.ts';
import type { ReadTx, ServiceTotals } from './types.ts';

export const ZERO_TOTALS: ServiceTotals = {
  specBytes: 0,
  ports: 0,
  routes: 0,
  tasks: 0,
  taskBytes: 0,
  tasksPerNode: 0,
  taskBytesPerNode: 0,
};

/** The share of one service. */
export function totalsOf(tx: ReadTx, spec: ServiceSpec | undefined): ServiceTotals {
  if (!spec) return ZERO_TOTALS;
  const { tasks, bytesPerTask } = footprintOf(tx, spec, 1);
  const own = {
    ...ZERO_TOTALS,
    specBytes: serviceSpecBytes(spec),
    ports: spec.endpoint?.ports.length ?? 0,
    routes: spec.routing?.routes.length ?? 0,
  };
  // A frozen service does not get the tasks that it asks for, and must not block the others.
  if (isFrozen(tx, spec)) return own;
  return slotCount(spec) === undefined
    ? { ...own, tasksPerNode: 1, taskBytesPerNode: bytesPerTask }
    : { ...own, tasks, taskBytes: tasks * bytesPerTask };
}

export function addTotals(a: ServiceTotals, b: ServiceTotals, sign: 1 | -1 = 1): ServiceTotals {
  return {
    specBytes: a.specBytes + sign * b.specBytes,
    ports: a.ports + sign * b.ports,
    routes: a.routes + sign * b.routes,
    tasks: a.tasks + sign * b.tasks,
    taskBytes: a.taskBytes + sign * b.taskBytes,
    tasksPerNode: a.tasksPerNode + sign * b.tasksPerNode,
    taskBytesPerNode: a.taskBytesPerNode + sign * b.taskBytesPerNode,
  };
}

/** The totals of a table's services. Shares are measured lazily, since that needs the networks too. */
export class RunningTotals {
  readonly #shares = new Map<string, ServiceTotals>();
  readonly #unmeasured = new Map<string, ServiceSpec | undefined>();
  #sum = ZERO_TOTALS;

  set({ id, spec }: Service): void {
    this.delete(id);
    this.#unmeasured.set(id, spec);
  }

  delete(id: string): void {
    const share = this.#shares.get(id);
    if (share) this.#sum = addTotals(this.#sum, share, -1);
    this.#shares.delete(id);
    this.#unmeasured.delete(id);
  }

  clear(): void {
    this.#shares.clear();
    this.#unmeasured.clear();
    this.#sum = ZERO_TOTALS;
  }

  sum(tx: ReadTx): ServiceTotals {
    this.#measure(tx);
    return this.#sum;
  }

  shareOf(tx: ReadTx, id: string): ServiceTotals {
    this.#measure(tx);
    return this.#shares.get(id) ?? ZERO_TOTALS;
  }

  #measure(tx: ReadTx): void {
    for (const [id, spec] of this.#unmeasured) {
      const share = totalsOf(tx, spec);
      this.#shares.set(id, share);
      this.#sum = addTotals(this.#sum, share);
    }
    this.#unmeasured.clear();
  }
}
