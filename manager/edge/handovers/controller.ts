import type { Route } from '../../../common/edge/routes/route.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import {
  type Attempt,
  type Controller,
  type ControllerComponents,
  type Key,
  keysFor,
} from '../../controller/controller.ts';
import { claimsOf, isWaiting } from '../../model/routes/handovers.ts';
import { claimOf } from '../../model/routes/hosts.ts';
import { probeLimits } from '../../model/routes/response-check.ts';
import { nameOf } from '../../model/specs/specs.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';
import { probe, type SendProbe } from '../../workloads/response-checks/probe.ts';
import { ProbeCheck } from '../../workloads/response-checks/probe-check.ts';
import { dueRoutes, noteFailure, passRoutes } from './pass.ts';
import { comparisonsOf } from './responses.ts';

const PROBE_INTERVAL_MS = 2_000;

interface Components extends ControllerComponents {
  /** Without it, a successor that listens counts as ready. */
  readonly sendProbe?: SendProbe | undefined;
  readonly loadBarrier?: { untilLoaded(): Promise<unknown> } | undefined;
}

/** Gives a service the routes that wait for it, once it is ready. The claims hold all state. */
export class RouteHandovers implements Controller {
  readonly name = 'route-handovers';
  readonly #components: Components;
  readonly #waiting = new Set<string>();
  /** By service ID. */
  readonly #checks = new Map<string, ProbeCheck>();

  constructor(components: Components) {
    this.#components = components;
  }

  initialKeys(tx: ReadTx): Key[] {
    return keysFor('service', tx.find('service', { hasRoutes: true }).filter(waits));
  }

  keysOf(change: StoreChange): Key[] {
    if (change.kind === 'stack' || change.kind === 'node') return keysFor('service', this.#waiting);
    if (change.kind === 'task' && this.#waiting.has(change.object.serviceId))
      return keysFor('service', [change.object.serviceId]);
    if (change.kind !== 'service') return [];
    const service = change.object;
    if (change.type === 'update' && change.old.specVersion?.index !== service.specVersion?.index)
      this.#checks.delete(service.id);
    return waits(service) || this.#waiting.has(service.id) ? keysFor('service', [service]) : [];
  }

  async reconcile({ id }: Key, attempt: Attempt): Promise<void> {
    const { clock, logger, store } = this.#components;
    const service = store.view((tx) => tx.get('service', id));
    if (!service || !waits(service)) {
      this.#waiting.delete(id);
      this.#checks.delete(id);
      return;
    }
    this.#waiting.add(id);
    const { routes: due, changesAt } = store.view((tx) => dueRoutes(tx, service, clock.now()));
    if (changesAt !== undefined) attempt.wakeIn(changesAt - clock.now());
    if (due.length === 0 || !(await this.#answersWell(service, due, attempt))) return;
    // A redirect must not overtake its destination on the way to the other entry nodes.
    if (due.some((route) => route.redirect && claimOf({ route, service }).former))
      await this.#components.loadBarrier?.untilLoaded();
    const taken = await store.update((tx) => passRoutes(tx, id, due, clock.now()));
    for (const { route, holder } of taken)
      logger.info({ route, from: holder, to: nameOf(service.spec) }, 'handed a route over');
  }

  /** Errors are stored only once they outlast their time limit, since the tasks may still be starting. */
  async #answersWell(
    service: Service,
    due: readonly Route[],
    { signal, wakeIn }: Attempt,
  ): Promise<boolean> {
    const { clock, sendProbe, store } = this.#components;
    if (!sendProbe) return true;
    const check = this.#checks.get(service.id) ?? new ProbeCheck();
    this.#checks.set(service.id, check);
    const { kind, failure } = await check.attempt(
      (subject) => probe((request) => sendProbe(request, signal), subject),
      store.view((tx) => comparisonsOf(tx, service, due)),
      probeLimits(service),
      clock.monotonic(),
    );
    if (kind === 'passed') {
      this.#checks.delete(service.id);
      return true;
    }
    wakeIn(PROBE_INTERVAL_MS);
    if (kind !== 'pending' && !claimsOf(service).some(({ handoverFailure }) => handoverFailure))
      await store.update((tx) => noteFailure(tx, service.id, failure));
    return false;
  }
}

function waits(service: Service): boolean {
  return claimsOf(service).some(isWaiting);
}
