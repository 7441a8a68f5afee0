import type { PendingOrder } from '../../../../proto/gen/swarm/routes.ts';
import { HOUR_MS, timeOf } from '../../../model/routes/certificates/schedule.ts';
import { patchCertificate } from '../records.ts';
import { isAccountLost } from './account.ts';
import type { Reply } from './client.ts';
import { type OrderContext, post } from './order-context.ts';
import { AcmeError, factsOf, listOf, objectOf, textOf } from './problem.ts';

/** An order that is stuck at the CA is replaced after this time. */
const ORDER_LIFETIME_MS = 12 * HOUR_MS;
/** Bounds the search for an order whose URL was lost. */
const LIST_PAGES = 8;
const LATEST_ORDERS = 16;

export interface PlacedOrder {
  readonly pending: PendingOrder;
  readonly reply: Reply;
}

/** Resumes the host's stored order, or places and stores a new one. */
export async function placeOrder(context: OrderContext): Promise<PlacedOrder> {
  const { store, pki, host, signer, settings, client } = context;
  const stored = store.view((tx) => tx.get('certificate', host)?.order);
  const resumed = stored?.accountUrl === signer.url && (await resume(context, stored));
  if (resumed) return resumed;
  await checkProfile(context);
  // This write also keeps a leader without quorum from ordering.
  const intent = await save(context, {
    ...(await pki.createCsr(host)),
    accountUrl: signer.url,
    url: '',
    placedAt: new Date(context.clock.now()),
    settings,
  });
  const reply = await newOrder(context);
  return {
    reply,
    pending: await save(context, { ...intent, url: client.checkUrl(reply.headers['location']) }),
  };
}

async function resume(
  context: OrderContext,
  pending: PendingOrder,
): Promise<PlacedOrder | undefined> {
  const isStale = context.clock.now() - timeOf(pending.placedAt) > ORDER_LIFETIME_MS;
  try {
    if (!pending.url) return await findOrder(context, pending);
    const reply = await post(context, pending.url);
    const { status } = reply.json;
    // A failure under other settings must not delay the corrected ones.
    const isObsolete = status === 'invalid' && pending.settings !== context.settings;
    return isObsolete || (isStale && status !== 'valid') ? undefined : { pending, reply };
  } catch (error) {
    // The CA has deleted or lost the order, or does not list orders.
    const { isRejection, retryAfterMs } = factsOf(error);
    const isLost = error instanceof AcmeError && (isRejection || isStale || !pending.url);
    if (isLost && retryAfterMs === undefined) return undefined;
    throw error;
  }
}

/** A leader died between `newOrder` and storing the URL. Let's Encrypt has no list, but reuses the order. */
async function findOrder(
  context: OrderContext,
  pending: PendingOrder,
): Promise<PlacedOrder | undefined> {
  const urls: unknown[] = [];
  let next = (await post(context, context.signer.url)).json.orders;
  for (let page = 0; next && page < LIST_PAGES; page++) {
    const { json, headers } = await post(context, next);
    urls.push(...listOf(json.orders).slice(-LATEST_ORDERS));
    next = /<([^<>]+)>;\s*rel="?next/.exec(headers['link'] ?? '')?.[1];
  }
  for (const url of urls.slice(-LATEST_ORDERS).reverse()) {
    const reply = await post(context, url);
    const { status, identifiers } = reply.json;
    if (
      (status === 'pending' || status === 'ready') &&
      objectOf(listOf(identifiers)[0]).value === context.host
    )
      return { reply, pending: await save(context, { ...pending, url: String(url) }) };
  }
  return undefined;
}

async function checkProfile({ client, signal }: OrderContext): Promise<void> {
  const { profile } = client.spec;
  const offered = Object.keys(objectOf(objectOf((await client.directory(signal)).meta).profiles));
  if (!profile || offered.includes(profile)) return;
  throw new AcmeError(
    `the CA has no profile ${profile} (it offers ${textOf(offered.join(', ')) || 'none'}); change it: swarmctl route config --acme-profile NAME`,
  );
}

async function newOrder(context: OrderContext): Promise<Reply> {
  const { store, client, host, signal } = context;
  const { directory, profile } = client.spec;
  const { newOrder: url, renewalInfo } = await client.directory(signal);
  const payload = { identifiers: [{ type: 'dns', value: host }], ...(profile && { profile }) };
  const issued = store.view((tx) => tx.get('certificate', host)?.issued);
  if (!renewalInfo || issued?.source !== directory || !issued.ariId)
    return post(context, url, payload);
  try {
    return await post(context, url, { ...payload, replaces: issued.ariId });
  } catch (error) {
    // The certificate is already replaced, unknown or another account's. CAs differ in the status.
    const { status, retryAfterMs } = factsOf(error);
    if (!status || status > 500 || retryAfterMs !== undefined || isAccountLost(error)) throw error;
    return post(context, url, payload);
  }
}

async function save({ store, host }: OrderContext, order: PendingOrder): Promise<PendingOrder> {
  await store.update((tx) => patchCertificate(tx, host, { order }));
  return order;
}
