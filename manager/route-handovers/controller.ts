import type { Service } from '../../proto/gen/swarm/objects.ts';
import {
  type Attempt,
  type Controller,
  type ControllerComponents,
  type Key,
  keysFor,
} from '../controller/controller.ts';
import { claimsOf, isWaiting } from '../model/routes/handovers.ts';
import { nameOf } from '../model/specs.ts';
import type { ReadTx, StoreChange } from '../store/types.ts';
import { dueRoutes, passRoutes } from './pass.ts';

/** Gives a service the routes that wait for it, once it is ready. The claims hold all state. */
export class RouteHandovers implements Controller {
  readonly name = 'route-handovers';
  readonly #components: ControllerComponents;
  readonly #waiting = new Set<string>();

  constructor(components: ControllerComponents) {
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
    return waits(service) || this.#waiting.has(service.id) ? keysFor('service', [service]) : [];
  }

  async reconcile({ id }: Key, { wakeIn }: Attempt): Promise<void> {
    const { clock, logger, store } = this.#components;
    const service = store.view((tx) => tx.get('service', id));
    if (!service || !waits(service)) {
      this.#waiting.delete(id);
      return;
    }
    this.#waiting.add(id);
    const { routes, changesAt } = store.view((tx) => dueRoutes(tx, service, clock.now()));
    if (changesAt !== undefined) wakeIn(changesAt - clock.now());
    if (routes.length === 0) return;
    const taken = await store.update((tx) => passRoutes(tx, id, clock.now()));
    for (const { route, holder } of taken)
      logger.info({ route, from: holder, to: nameOf(service.spec) }, 'handed a route over');
  }
}

function waits(service: Service): boolean {
  return claimsOf(service).some(isWaiting);
}
