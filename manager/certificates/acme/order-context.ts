import { sleep } from '../../../common/async/clock.ts';
import type { AcmeComponents } from '../ports.ts';
import type { AcmeClient, Reply, Signer } from './client.ts';
import { factsOf } from './problem.ts';

/** Let's Encrypt reads from replicas, so a new order or certificate can be missing for a moment. */
const NOT_FOUND_DELAYS_MS = [1_000, 2_000, 4_000];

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
): Promise<Reply> {
  for (const delayMs of NOT_FOUND_DELAYS_MS) {
    try {
      return await client.post(signer, url, payload, signal);
    } catch (error) {
      const { status, retryAfterMs } = factsOf(error);
      if (status !== 404 || retryAfterMs) throw error;
    }
    await sleep(clock, delayMs, signal);
  }
  return client.post(signer, url, payload, signal);
}
