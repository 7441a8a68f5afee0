// HTTP-01 validation, RFC 8555 sections 7.5 and 8.

import { truncatedList } from '../../../../common/base/text.ts';
import { ROUTE_LIMITS } from '../../../../common/limits/routes.ts';
import type { Reply } from './client.ts';
import { awaitEntryNodes } from './entry-probe.ts';
import { thumbprintOf } from './jws.ts';
import { isPostponed, type OrderContext, pollWhile, post } from './order-context.ts';
import {
  AcmeError,
  describeProblem,
  factsOf,
  type Json,
  listOf,
  objectOf,
  problemType,
  rejection,
  textOf,
} from './problem.ts';

/** Throws AcmeError unless the order's authorization becomes valid. */
export async function authorize(context: OrderContext, order: Json): Promise<void> {
  const { host, signer, signal } = context;
  const [url] = listOf(order.authorizations);
  if (url === undefined) return;
  let reply = await post(context, url);
  let silent: string[] = [];
  if (reply.json.status === 'pending') {
    if (order.status === 'invalid') return;
    const { token, status } = httpChallengeOf(reply.json);
    if (typeof token !== 'string' || !/^[\w-]{1,256}$/.test(token))
      throw rejection(`the CA offers no usable HTTP-01 challenge for ${host}`);
    if (status === 'pending') {
      const keyAuthorization = `${token}.${thumbprintOf(signer.key)}`;
      silent = await awaitEntryNodes(context, { host, token, keyAuthorization }, signal);
      reply = await startValidation(context, url, reply);
    }
  }
  reply = await pollWhile(context, isValidating, url, reply);
  const { json } = reply;
  if (json.status === 'valid') return;
  const message = validationFailure(host, json, silent);
  // After a failed validation, ZeroSSL keeps the authorization pending and suggests a day's wait.
  if (isValidating(json) && !isPostponed(reply))
    throw new AcmeError(
      hasError(json) ? message : `the order for ${host} is still pending at the CA`,
    );
  if (json.status === 'pending') await deactivate(context, url);
  throw rejection(message);
}

/** Resolves with the authorization to poll from. */
async function startValidation(
  context: OrderContext,
  url: unknown,
  authorization: Reply,
): Promise<Reply> {
  const challengeUrl = httpChallengeOf(authorization.json).url;
  try {
    // step-ca validates before it responds, for up to 30 seconds.
    const { retryAfterMs } = await post(
      context,
      challengeUrl,
      {},
      ROUTE_LIMITS.acmeChallengeTimeout.max,
    );
    // The error of an earlier validation says nothing about this one.
    return { ...authorization, json: { status: 'pending' }, retryAfterMs };
  } catch (error) {
    const { status, retryAfterMs } = factsOf(error);
    // Boulder is still validating for an earlier request, and reports the challenge as pending.
    if (status === 409) return authorization;
    if (!(error instanceof AcmeError) || retryAfterMs !== undefined) throw error;
    // step-ca drops a response that takes more than 15 seconds, but stores the result.
    const current = await post(context, url);
    if (isValidating(current.json) && httpChallengeOf(current.json).status === 'pending')
      throw error;
    return current;
  }
}

/** step-ca never retries: after a failure, its challenge is invalid, or pending with an error. */
function isValidating(authorization: Json): boolean {
  const { status } = httpChallengeOf(authorization);
  const hasEnded = status === 'invalid' || (status === 'pending' && hasError(authorization));
  return authorization.status === 'pending' && !hasEnded;
}

/** Keeps the CA from reusing a stuck authorization for the next order. Not every CA supports it. */
async function deactivate(context: OrderContext, url: unknown): Promise<void> {
  const { client, signer, signal } = context;
  await client.post(signer, url, { status: 'deactivated' }, signal).catch(() => undefined);
  signal.throwIfAborted();
}

function httpChallengeOf({ challenges }: Json): Json {
  return (
    listOf(challenges)
      .map(objectOf)
      .find(({ type }) => type === 'http-01') ?? {}
  );
}

function hasError(authorization: Json): boolean {
  return describeProblem(httpChallengeOf(authorization).error) !== '';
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
