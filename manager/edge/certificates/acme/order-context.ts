import { type BackoffPolicy, backoffMs } from '../../../../common/async/backoff.ts';
import { sleep } from '../../../../common/async/clock.ts';
import type { AcmeComponents } from '../ports.ts';
import type { AcmeClient, Reply, Signer } from './client.ts';
import { factsOf, type Json } from './problem.ts';

/** Let's Encrypt reads from replicas, so a new order or certificate can be missing for a moment. */
const NOT_FOUND_DELAYS_MS = [1_000, 2_000, 4_000];
const POLL: BackoffPolicy = { initialMs: 500, maxMs: 8_000 };
/** A slower order frees its slot, and is resumed after a backoff. */
const POLL_TIMEOUT_MS = 120_000;
/** Retry-After on a successful poll is an estimate, not a rate limit. ZeroSSL's is a day. */
const POLL_DELAY_MAX_MS = 60_000;

/** One attempt to obtain a host's certificate. */
export interface OrderContext extends AcmeComponents {
  readonly client: AcmeClient;
  readonly signer: Signer;
  readonly host: string;
  /** The digest of the settings. */
  readonly settings: string;
  readonly signal: AbortSignal;
}

/** Without a payload, it reads the resource. */
export async function post(
  { client, clock, signer, signal }: OrderContext,
  url: unknown,
  payload?: object,
  timeoutSeconds?: number,
): Promise<Reply> {
  for (const delayMs of NOT_FOUND_DELAYS_MS) {
    try {
      return await client.post(signer, url, payload, signal, timeoutSeconds);
    } catch (error) {
      const { status, retryAfterMs } = factsOf(error);
      if (status !== 404 || retryAfterMs) throw error;
    }
    await sleep(clock, delayMs, signal);
  }
  return client.post(signer, url, payload, signal, timeoutSeconds);
}

/** Resolves with the last reply, which is still unfinished after a timeout. */
export async function pollWhile(
  context: OrderContext,
  isUnfinished: (resource: Json) => boolean,
  url: unknown,
  first: Reply,
): Promise<Reply> {
  const { clock, signal } = context;
  const end = clock.monotonic() + POLL_TIMEOUT_MS;
  let reply = first;
  for (let polls = 1; isUnfinished(reply.json); polls++) {
    const suggestedMs = isPostponed(reply) ? 0 : (reply.retryAfterMs ?? 0);
    const delayMs = Math.max(suggestedMs, backoffMs(POLL, polls));
    if (clock.monotonic() + delayMs > end) break;
    await sleep(clock, delayMs, signal);
    reply = await post(context, url);
  }
  return reply;
}

export function isPostponed({ retryAfterMs = 0 }: Reply): boolean {
  return retryAfterMs > POLL_DELAY_MAX_MS;
}
