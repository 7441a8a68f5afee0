import type { Steps } from '../../../common/async/time-slices.ts';
import { targetKey, targetOf } from '../../../common/edge/routes/target.ts';
import type { FailingRoute } from '../../../proto/gen/swarm/routes.ts';
import type { CheckedService } from '../../../proto/gen/swarm/samples.ts';
import { type Backend, countingNames, type Outcome, parseServerName } from '../config/index.ts';
import type { KnownTasks } from '../known-tasks.ts';
import type { RouteTable } from '../types.ts';
import { RouteCondition } from './route-condition.ts';
import { TaskCounts } from './task-counts.ts';

interface Components {
  readonly tasks: Pick<KnownTasks, 'of' | 'readmitted'>;
  /** The tasks of these services that get requests have changed. */
  readonly onReadmitted: (serviceIds: ReadonlySet<string>) => void;
  readonly onFailingRoutes: () => void;
}

interface Watched {
  readonly backend: Backend;
  /** What its evidence depends on. */
  readonly target: string;
  readonly condition: RouteCondition;
  /** By server name, until the next `evaluate`. */
  readonly taskIds: Map<string, string | undefined>;
}

/** Derives the conditions of routes, and the counts of tasks in an update, from what clients got. */
export class ResponseWatch {
  readonly #components: Components;
  #backends: readonly Backend[] = [];
  /** By backend name. */
  #routes = new Map<string, Watched>();
  /** The routes with evidence or a condition, so that idle ones cost nothing. */
  readonly #active = new Set<Watched>();
  /** By service ID. */
  readonly #counts = new Map<string, TaskCounts>();
  #checked: ReadonlySet<string> = new Set();
  /** The services whose stack is being deployed. */
  #deploying: ReadonlySet<string> = new Set();

  constructor(components: Components) {
    this.#components = components;
  }

  get isChecking(): boolean {
    return this.#checked.size > 0;
  }

  get isDeploying(): boolean {
    return this.#deploying.size > 0;
  }

  assign({ hosts }: RouteTable): void {
    const routes = [...hosts.values()].flatMap((host) => host.routes);
    this.#deploying = new Set(
      routes.flatMap(({ isDeploying, serviceId }) => (isDeploying ? serviceId : [])),
    );
    this.#checked = new Set(
      routes.flatMap(({ isChecked, serviceId }) => (isChecked ? serviceId : [])),
    );
  }

  /** `backends` are the loaded routes. */
  follow(backends: readonly Backend[]): void {
    if (backends === this.#backends) return;
    const before = this.#routes;
    this.#backends = backends;
    this.#routes = new Map();
    this.#active.clear();
    for (const backend of backends) {
      const { route, serviceId } = backend.source;
      if (!route || route.redirect || backend.error) continue;
      const target = `${serviceId} ${targetKey(targetOf(route))}`;
      const known = before.get(backend.name);
      const condition = known?.target === target ? known.condition : new RouteCondition(route.path);
      const watched = { backend, target, condition, taskIds: new Map() };
      for (const name of countingNames(backend)) this.#routes.set(name, watched);
      if (!isIdle(condition)) this.#active.add(watched);
    }
  }

  add(outcome: Outcome, now: number): void {
    const watched = this.#routes.get(outcome.backend);
    if (!watched) return;
    const { backend, condition, taskIds } = watched;
    const { serviceId } = backend.source;
    if (!taskIds.has(outcome.server))
      taskIds.set(outcome.server, parseServerName(outcome.server)?.taskId);
    this.#active.add(watched);
    const taskId = taskIds.get(outcome.server);
    if (taskId) {
      const counts = this.#counts.get(serviceId) ?? new TaskCounts();
      this.#counts.set(serviceId, counts);
      counts.add(outcome, taskId, now);
      condition.evidence.add(outcome, taskId, now);
    } else if (outcome.kind === 'failed') {
      // HAProxy reaches none of the ready tasks. The managers know of a route that has none.
      if (!taskIds.has('')) taskIds.set('', [...this.#readyTasks(serviceId)][0]);
      const standIn = taskIds.get('');
      if (standIn) condition.evidence.add(outcome, standIn, now);
    }
  }

  *evaluate(now: number): Steps {
    for (const watched of this.#active) {
      const { backend, condition, taskIds } = watched;
      taskIds.clear();
      const [{ serviceId }, before] = [backend.source, condition.state];
      condition.evaluate(this.#readyTasks(serviceId), now, this.#deploying.has(serviceId));
      if (condition.state !== before) this.#components.onFailingRoutes();
      if (isIdle(condition)) this.#active.delete(watched);
      yield;
    }
    for (const [id, counts] of this.#counts) if (!counts.expire(now)) this.#counts.delete(id);
    this.#readmit();
  }

  failingRoutes(): FailingRoute[] {
    return [...this.#active].flatMap(({ backend: { route, source }, condition: { state } }) =>
      state ? { name: route, h2c: source.route?.h2c ?? false, ...state } : [],
    );
  }

  takeChecked(): CheckedService[] {
    return [...this.#checked].map((serviceId) => ({
      serviceId,
      ...(this.#counts.get(serviceId) ?? new TaskCounts()).take(),
    }));
  }

  /** A displaced task is the control group of a successor that fails: a shared outage hits both. */
  #readmit(): void {
    const { tasks, onReadmitted } = this.#components;
    const changed = new Set<string>();
    for (const id of new Set([...this.#checked, ...tasks.readmitted])) {
      const wasReadmitted = tasks.readmitted.has(id);
      const isWanted =
        this.#checked.has(id) &&
        tasks.of(id).some(({ isDisplaced }) => isDisplaced) &&
        (wasReadmitted || (this.#counts.get(id)?.isTroubled(this.#readyTasks(id)) ?? false));
      if (isWanted === wasReadmitted) continue;
      tasks.readmitted[isWanted ? 'add' : 'delete'](id);
      changed.add(id);
    }
    if (changed.size > 0) onReadmitted(changed);
  }

  #readyTasks(serviceId: string): Set<string> {
    const ready = this.#components.tasks
      .of(serviceId)
      .filter((one) => one.isReady && !one.isStarting);
    return new Set(ready.map(({ taskId }) => taskId));
  }
}

function isIdle({ state, evidence }: RouteCondition): boolean {
  return !state && evidence.isEmpty;
}
