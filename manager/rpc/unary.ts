import { type Client, Metadata } from '@grpc/grpc-js';
import type { Clock } from '../../common/async/clock.ts';
import { SwarmError } from '../../common/base/errors.ts';
import { fromServiceError } from '../../common/system/grpc/errors.ts';

/** A unary method as ts-proto's service definitions describe it. */
export interface UnaryMethod<Request, Response> {
  readonly path: string;
  readonly requestSerialize: (value: Request) => Buffer;
  readonly responseDeserialize: (bytes: Buffer) => Response;
}

export interface UnaryOptions {
  readonly clock: Pick<Clock, 'setTimer'>;
  readonly timeoutMs: number;
  readonly metadata?: Metadata;
  readonly signal?: AbortSignal | undefined;
}

/**
 * One call. Rejects with the handler's SwarmError, with SWM_TIMEOUT when there is no answer in time,
 * or with the signal's reason when aborted.
 */
export function callUnary<Request, Response>(
  client: Client,
  method: UnaryMethod<Request, Response>,
  request: Request,
  options: UnaryOptions,
): Promise<Response> {
  const { clock, timeoutMs, signal } = options;
  return new Promise((resolve, reject) => {
    if (signal?.aborted) return reject(signal.reason);
    let isLate = false;
    const call = client.makeUnaryRequest(
      method.path,
      method.requestSerialize,
      method.responseDeserialize,
      request,
      options.metadata ?? new Metadata(),
      (error, response) => {
        timer.cancel();
        signal?.removeEventListener('abort', onAbort);
        if (signal?.aborted) reject(signal.reason);
        else if (error && isLate) reject(late(client, timeoutMs));
        else if (error) reject(fromServiceError(error));
        else resolve(response as Response);
      },
    );
    // A deadline of grpc-js would be one by the machine's clock.
    const timer = clock.setTimer(timeoutMs, () => {
      isLate = true;
      call.cancel();
    });
    const onAbort = () => call.cancel();
    signal?.addEventListener('abort', onAbort, { once: true });
  });
}

/** `callUnary` on a client that was created for this one call, and is closed after it. */
export const callAndClose: typeof callUnary = (client, ...call) =>
  callUnary(client, ...call).finally(() => client.close());

/** The `host:port` that `client` calls. */
export function targetOf(client: Client): string {
  return client.getChannel().getTarget().replace(/^dns:/, '');
}

function late(client: Client, timeoutMs: number): SwarmError {
  const server = targetOf(client);
  return new SwarmError('SWM_TIMEOUT', `no answer from ${server} within ${timeoutMs / 1000} s`);
}
