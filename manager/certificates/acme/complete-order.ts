import { type BackoffPolicy, backoffMs } from '../../../common/async/backoff.ts';
import { sleep } from '../../../common/async/clock.ts';
import { errorMessage } from '../../../common/errors.ts';
import { truncatedList } from '../../../common/text.ts';
import type { KeyPair } from '../../../proto/gen/swarm/routes.ts';
import type { Leaf } from '../ports.ts';
import type { Reply } from './client.ts';
import { awaitEntryNodes } from './entry-probe.ts';
import { thumbprintOf } from './jws.ts';
import { type OrderContext, post } from './order-context.ts';
import type { PlacedOrder } from './place-order.ts';
import {
  AcmeError,
  describeProblem,
  type Json,
  listOf,
  objectOf,
  problemType,
  textOf,
} from './problem.ts';

const POLL: BackoffPolicy = { initialMs: 500, maxMs: 8_000 };
/** A slower order frees its slot, and is resumed after a backoff. */
const POLL_TIMEOUT_MS = 120_000;

/** Takes an order from any state to its certificate. Stores nothing. */
export async function completeOrder(
  context: OrderContext,
  { pending, reply }: PlacedOrder,
): Promise<Leaf> {
  let order = reply;
  // An invalid order has its cause in the authorization.
  if (order.json.status === 'pending' || order.json.status === 'invalid') {
    await authorize(context, order.json);
    order = await pollWhile(context, ['pending'], pending.url, await post(context, pending.url));
  }
  if (order.json.status === 'ready')
    order = await post(context, order.json.finalize, { csr: pending.csr });
  // A lagging replica may still report an earlier status.
  const { status, error, certificate } = (
    await pollWhile(context, ['pending', 'ready', 'processing'], pending.url, order)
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

async function authorize(context: OrderContext, order: Json): Promise<void> {
  const { host, signer, signal } = context;
  const [url] = listOf(order.authorizations);
  if (url === undefined) return;
  let authorization = await post(context, url);
  let silent: string[] = [];
  if (authorization.json.status === 'pending') {
    if (order.status === 'invalid') return;
    const { token, status, url: challengeUrl } = httpChallengeOf(authorization.json);
    if (typeof token !== 'string' || !/^[\w-]{1,256}$/.test(token))
      throw rejection(`the CA offers no usable HTTP-01 challenge for ${host}`);
    if (status === 'pending') {
      const keyAuthorization = `${token}.${thumbprintOf(signer.key)}`;
      silent = await awaitEntryNodes(context, { host, token, keyAuthorization }, signal);
      const { retryAfterMs } = await post(context, challengeUrl, {});
      authorization = { ...authorization, retryAfterMs };
    }
  }
  const { json } = await pollWhile(context, ['pending'], url, authorization);
  if (json.status !== 'valid') throw rejection(validationFailure(host, json, silent));
}

function httpChallengeOf({ challenges }: Json): Json {
  return (
    listOf(challenges)
      .map(objectOf)
      .find(({ type }) => type === 'http-01') ?? {}
  );
}

function validationFailure(host: string, authorization: Json, silent: readonly string[]): string {
  const { error } = httpChallengeOf(authorization);
  const remedy =
    problemType(error) === 'caa'
      ? `allow this CA in the CAA records of ${host}`
      : `check that every A and AAAA record of ${host} leads to an entry node on port 80`;
  return [
    `validation failed: ${describeProblem(error) || `the authorization is ${textOf(authorization.status)}`}`,
    ...(silent.length > 0
      ? [`${truncatedList(silent, 3)} did not answer the leader's probe either`]
      : []),
    `${remedy}, then run \`swarmctl cert renew ${host}\``,
  ].join('; ');
}

async function pollWhile(
  context: OrderContext,
  statuses: readonly unknown[],
  url: unknown,
  first: Reply,
): Promise<Reply> {
  const { clock, signal, host } = context;
  const end = clock.monotonic() + POLL_TIMEOUT_MS;
  let reply = first;
  for (let polls = 1; statuses.includes(reply.json.status); polls++) {
    const { retryAfterMs, json } = reply;
    const delayMs = Math.max(retryAfterMs ?? 0, backoffMs(POLL, polls));
    if (clock.monotonic() + delayMs > end) {
      // Some CAs retry a failed validation, and keep the authorization pending meanwhile.
      const message = httpChallengeOf(json).error
        ? validationFailure(host, json, [])
        : `the order for ${host} is still ${json.status} at the CA`;
      throw new AcmeError(message, { retryAfterMs });
    }
    await sleep(clock, delayMs, signal);
    reply = await post(context, url);
  }
  return reply;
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

function rejection(message: string): AcmeError {
  return new AcmeError(message, { isRejection: true });
}
