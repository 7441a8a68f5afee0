// The entry of the ACME client, which is loaded when the first host needs it.
import type { Clock } from '../../../../common/async/clock.ts';
import { within } from '../../../../common/async/deadline.ts';
import { Semaphore } from '../../../../common/async/semaphore.ts';
import { errorMessage } from '../../../../common/base/errors.ts';
import { ROUTE_LIMITS } from '../../../../common/limits/routes.ts';
import type { KeyPair } from '../../../../proto/gen/swarm/routes.ts';
import type { Attempt } from '../../../controller/controller.ts';
import {
  DAY_MS,
  HOUR_MS,
  nextAttemptTime,
  renewalTime,
  retryAfterOf,
  settingsDigest,
  timeOf,
} from '../../../model/routes/certificates/schedule.ts';
import { acmeSpecOf } from '../../../model/routes/config.ts';
import type { AcmeComponents, Leaf } from '../ports.ts';
import { patchCertificate, storeLeaf } from '../records.ts';
import { renewalTimeIn } from '../renewal.ts';
import { isAccountLost, Registrar } from './account.ts';
import { authorize } from './authorize.ts';
import { AcmeClient, type Reply, type Signer } from './client.ts';
import { recordFailure } from './failures.ts';
import { type OrderContext, pollWhile, post } from './order-context.ts';
import { type PlacedOrder, placeOrder } from './place-order.ts';
import {
  AcmeError,
  describeProblem,
  factsOf,
  type Json,
  objectOf,
  rejection,
  textOf,
} from './problem.ts';

const STARTING_ORDERS = 5;
const STARTING_MS = 1_000;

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

/** Takes an order from any state to its certificate. Stores nothing. */
async function completeOrder(
  context: OrderContext,
  { pending, reply }: PlacedOrder,
): Promise<Leaf> {
  let order = reply;
  // An invalid order has its cause in the authorization.
  if (order.json.status === 'pending' || order.json.status === 'invalid') {
    await authorize(context, order.json);
    order = await pollOrder(context, ['pending'], pending.url, await post(context, pending.url));
  }
  if (order.json.status === 'ready')
    order = await post(context, order.json.finalize, { csr: pending.csr });
  // A lagging replica may still report an earlier status.
  const { status, error, certificate } = (
    await pollOrder(context, ['pending', 'ready', 'processing'], pending.url, order)
  ).json;
  if (status !== 'valid')
    throw rejection(
      `the order failed: ${describeProblem(error) || `its status is "${textOf(status)}"`}`,
    );
  return checkedLeaf(context, {
    chainPem: (await post(context, certificate)).body,
    keyPem: pending.keyPem,
  });
}

async function pollOrder(
  context: OrderContext,
  statuses: readonly unknown[],
  url: string,
  first: Reply,
): Promise<Reply> {
  const isUnfinished = ({ status }: Json): boolean => statuses.includes(status);
  const reply = await pollWhile(context, isUnfinished, url, first);
  if (!isUnfinished(reply.json)) return reply;
  throw new AcmeError(`the order for ${context.host} is still ${reply.json.status} at the CA`);
}

function checkedLeaf({ pki, host, clock }: OrderContext, pair: KeyPair): Leaf {
  try {
    const leaf = pki.readLeaf(pair, host);
    if (leaf.notAfter.getTime() > clock.now()) return leaf;
    throw new Error(`it expired at ${leaf.notAfter.toISOString()}; check the leader's clock`);
  } catch (error) {
    throw rejection(`the CA sent an unusable certificate: ${textOf(errorMessage(error))}`);
  }
}

// ACME Renewal Information, RFC 9773.

const INTERVAL_MS = 6 * HOUR_MS;
const INTERVAL_MIN_MS = 60_000;

/** Moves a renewal into the CA's window. Resolves with the delay until the next poll. */
async function pollRenewalInfo(
  { store, random }: AcmeComponents,
  client: AcmeClient,
  { host, ariId }: { readonly host: string; readonly ariId: string },
  signal: AbortSignal,
): Promise<number> {
  const { renewalInfo } = await client.directory(signal);
  if (!renewalInfo || !ariId) return DAY_MS;
  const url = `${client.checkUrl(renewalInfo).replace(/\/$/, '')}/${ariId}`;
  const { json, retryAfterMs = INTERVAL_MS } = await client.get(url, signal);
  const { start, end } = objectOf(json.suggestedWindow);
  const window = { start: Date.parse(textOf(start)), end: Date.parse(textOf(end)) };
  await store.update((tx) => {
    const record = tx.get('certificate', host);
    if (record?.issued?.ariId !== ariId || !(window.start < window.end)) return;
    const time = renewalTimeIn(window, record, record.issued, random);
    if (time !== timeOf(record.issued.renewAt))
      patchCertificate(tx, host, { issued: { ...record.issued, renewAt: new Date(time) } });
  });
  return Math.min(Math.max(retryAfterMs, INTERVAL_MIN_MS), DAY_MS);
}

/** Starts a few orders at a time. A slow one soon counts only against the much larger total. */
class OrderSlots {
  readonly #clock: Clock;
  readonly #total = new Semaphore(ROUTE_LIMITS.acmeOrders.max);
  readonly #starting = new Semaphore(STARTING_ORDERS);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async run(signal: AbortSignal, order: () => Promise<void>): Promise<void> {
    const releaseTotal = await this.#total.acquire(signal);
    try {
      const release = await this.#starting.acquire(signal);
      const timer = this.#clock.setTimer(STARTING_MS, release);
      await order().finally(() => {
        timer.cancel();
        release();
      });
    } finally {
      releaseTotal();
    }
  }
}
