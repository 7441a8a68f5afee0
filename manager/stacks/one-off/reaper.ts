import { STACK_COMMAND_LIMITS as LIMITS } from '../../../common/limits/stack-commands.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import {
  type Attempt,
  type Controller,
  type ControllerComponents,
  type Key,
  keysFor,
} from '../../controller/controller.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';
import { oneOffStatus } from './status.ts';

/** Long enough for the client of a short command to learn that it started. */
const AUTO_REMOVE_MS = 5_000;

/** Removes attached one-off jobs whose lease was not renewed, and detached ones that have ended. */
export class OneOffReaper implements Controller {
  readonly name = 'one-off-reaper';
  readonly #components: ControllerComponents;
  /** A renewal stores a new object. A new leader restarts each period. */
  readonly #expiresAt = new WeakMap<Service, number>();

  constructor(components: ControllerComponents) {
    this.#components = components;
  }

  initialKeys(tx: ReadTx): Key[] {
    return keysFor(
      'service',
      [...tx.all('service')].filter(({ oneOff }) => oneOff),
    );
  }

  keysOf({ kind, object }: StoreChange): Key[] {
    if (kind === 'service' && object.oneOff) return [{ kind, id: object.id }];
    return kind === 'task' && object.oneOff ? [{ kind: 'service', id: object.serviceId }] : [];
  }

  async reconcile({ id }: Key, { wakeIn }: Attempt): Promise<void> {
    const { store, clock } = this.#components;
    const job = store.view((tx) => tx.get('service', id));
    const periodMs = job && store.view((tx) => lifetimeMs(tx, job));
    if (!job || periodMs === undefined) return;
    const now = clock.monotonic();
    const expiresAt = this.#expiresAt.get(job) ?? now + periodMs;
    this.#expiresAt.set(job, expiresAt);
    if (expiresAt > now) return wakeIn(expiresAt - now);
    await store.update((tx) => {
      if (tx.get('service', id)?.meta?.version?.index === job.meta?.version?.index)
        tx.remove('service', id);
    });
  }
}

/** Undefined while a detached job runs. */
function lifetimeMs(tx: ReadTx, job: Service): number | undefined {
  if (!job.oneOff?.isDetached) return LIMITS.lease.max * 1_000;
  if (!['exited', 'failed'].includes(oneOffStatus(tx, job).State)) return undefined;
  return job.oneOff.removesOnExit ? AUTO_REMOVE_MS : LIMITS.retention.max * 1_000;
}
