import { errorMessage } from '../../../../common/base/errors.ts';
import type { KeyPair } from '../../../../proto/gen/swarm/routes.ts';
import type { Leaf } from '../ports.ts';
import { authorize } from './authorize.ts';
import type { Reply } from './client.ts';
import { type OrderContext, pollWhile, post } from './order-context.ts';
import type { PlacedOrder } from './place-order.ts';
import { AcmeError, describeProblem, type Json, rejection, textOf } from './problem.ts';

/** Takes an order from any state to its certificate. Stores nothing. */
export async function completeOrder(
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
