import type { AcmeComponents } from '../ports.ts';
import type { AcmeClient, Reply, Signer } from './client.ts';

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
export function post(
  { client, signer, signal }: OrderContext,
  url: unknown,
  payload?: object,
): Promise<Reply> {
  return client.post(signer, url, payload, signal);
}
