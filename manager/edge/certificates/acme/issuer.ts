// The entry of the ACME client, which is loaded when the first host needs it.
import { within } from '../../../../common/async/deadline.ts';
import { Semaphore } from '../../../../common/async/semaphore.ts';
import { errorMessage } from '../../../../common/base/errors.ts';
import { ROUTE_LIMITS } from '../../../../common/limits/routes.ts';
import type { Attempt } from '../../../controller/controller.ts';
import {
  HOUR_MS,
  nextAttemptTime,
  renewalTime,
  retryAfterOf,
  settingsDigest,
} from '../../../model/routes/certificates/schedule.ts';
import { acmeSpecOf } from '../../../model/routes/config.ts';
import type { AcmeComponents, Leaf } from '../ports.ts';
import { storeLeaf } from '../records.ts';
import { isAccountLost, Registrar } from './account.ts';
import { AcmeClient, type Signer } from './client.ts';
import { completeOrder } from './complete-order.ts';
import { recordFailure } from './failures.ts';
import { OrderSlots } from './order-slots.ts';
import { placeOrder } from './place-order.ts';
import { AcmeError, factsOf } from './problem.ts';
import { pollRenewalInfo } from './renewal-info.ts';

const CONCURRENT_POLLS = 4;

/** Replaced when the settings change. */
interface Session {
  readonly settings: string;
  readonly client: AcmeClient;
  readonly registrar: Registrar;
}

export class AcmeIssuer {
  readonly #components: AcmeComponents;
  readonly #orders: OrderSlots;
  readonly #polls = new Semaphore(CONCURRENT_POLLS);
  /** By host. A new leader polls once for every certificate, which saves a Raft write per poll. */
  readonly #nextPolls = new Map<string, number>();
  #cached: Session | undefined;

  constructor(components: AcmeComponents) {
    this.#components = components;
    this.#orders = new OrderSlots(components.clock);
  }

  /** Stores a new certificate, or the failure. */
  obtain(host: string, signal: AbortSignal): Promise<void> {
    const { store, clock, logger } = this.#components;
    return this.#orders.run(signal, async () => {
      const session = this.#session();
      const { directory } = session.client.spec;
      // Another host may have met a rate limit while this one was queued.
      if (
        store.view((tx) => nextAttemptTime(tx, directory, tx.get('certificate', host))) >
        clock.now()
      )
        return;
      try {
        await storeLeaf(
          this.#components,
          host,
          directory,
          await this.#order(session, host, signal),
        );
        this.forget(host);
      } catch (error) {
        if (!(error instanceof AcmeError)) throw error;
        const failed = { host, directory, settings: session.settings, error };
        const { attempts } = await store.update((tx) =>
          recordFailure(tx, this.#components, failed),
        );
        logger.warn({ host, attempts, err: error.message }, 'failed to obtain a certificate');
      }
    });
  }

  /** Between orders: updates the account's contact, and polls the renewal information. */
  async refresh(host: string, { signal, wakeIn }: Attempt): Promise<void> {
    const { store, clock } = this.#components;
    const { client, registrar } = this.#session();
    const { directory } = client.spec;
    const record = store.view((tx) => tx.get('certificate', host));
    if (store.view((tx) => retryAfterOf(tx, directory, record)) > clock.now()) return;
    await registrar.updateContact(signal);
    if (!record?.issued || renewalTime(directory, record) <= clock.now()) return;
    let next = this.#nextPolls.get(host) ?? 0;
    if (next <= clock.now())
      next = (await this.#poll(host, record.issued.ariId, signal)) + clock.now();
    this.#nextPolls.set(host, next);
    wakeIn(next - clock.now());
  }

  forget(host: string): void {
    this.#nextPolls.delete(host);
  }

  async #order(
    { client, registrar, settings }: Session,
    host: string,
    signal: AbortSignal,
  ): Promise<Leaf> {
    const orderAs = async (signer: Signer): Promise<Leaf> => {
      const context = { ...this.#components, client, signer, host, settings, signal };
      return completeOrder(context, await placeOrder(context));
    };
    const signer = await registrar.signer(signal);
    try {
      return await orderAs(signer);
    } catch (error) {
      if (!isAccountLost(error)) throw error;
      return orderAs(await registrar.signer(signal, signer.url));
    }
  }

  /** Resolves with the delay until the next poll. After a failure, the stored renewal time holds. */
  async #poll(host: string, ariId: string, signal: AbortSignal): Promise<number> {
    const { clock, random, logger } = this.#components;
    const { client } = this.#session();
    // The timeout includes the queue, because the host cannot renew meanwhile.
    const limit = {
      ms: ROUTE_LIMITS.acmeTimeout.max * 1_000,
      signal,
      late: () => new Error('timed out'),
    };
    try {
      return await within(clock, limit, (abort) =>
        this.#polls.run(() => pollRenewalInfo(this.#components, client, { host, ariId }, abort)),
      );
    } catch (error) {
      signal.throwIfAborted();
      logger.debug({ host, err: errorMessage(error) }, 'failed to fetch renewal information');
      return Math.max(factsOf(error).retryAfterMs ?? 0, HOUR_MS * (1 + random.float()));
    }
  }

  #session(): Session {
    const { store } = this.#components;
    const settings = store.view(settingsDigest);
    if (this.#cached?.settings !== settings) {
      const client = new AcmeClient(this.#components, store.view(acmeSpecOf));
      this.#cached = { settings, client, registrar: new Registrar(this.#components, client) };
    }
    return this.#cached;
  }
}
