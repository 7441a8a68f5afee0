import { once } from 'node:events';
import type { ClientRequest, IncomingMessage } from 'node:http';
import { onAbort } from '../../common/async/abort.ts';
import { readJsonLines } from '../../common/async/json-lines.ts';
import { readAtMost } from '../../common/async/read-at-most.ts';
import { abbreviate } from '../../common/base/abbreviate.ts';
import { errorMessage } from '../../common/base/errors.ts';
import { parseJson } from '../../common/formats/json/exact.ts';
import { RESPONSE_LIMITS } from '../../common/limits/http.ts';

/** Waits for a node's response. `signal` destroys the request, also while its body is read. */
export async function responseTo(
  request: ClientRequest,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  // Once the response has begun, its stream reports the errors.
  request.on('error', () => {});
  const forget = onAbort(signal, () => request.destroy());
  const [response] = await once(request.once('close', forget), 'response');
  return response;
}

/** Reads a node's whole response. It is bounded, because a manager does not trust a worker. */
export async function responseText(
  response: AsyncIterable<Buffer>,
  max: number = RESPONSE_LIMITS.nodeResponse.max,
): Promise<string> {
  const tooLong = () => new Error(`the node's response is larger than ${max} bytes`);
  return (await readAtMost(response, max, tooLong)).toString();
}

/** The values of a node's newline-delimited JSON response. Throws on invalid JSON or an oversized line. */
export function jsonLines<T>(response: AsyncIterable<Buffer>): AsyncGenerator<T> {
  return readJsonLines<T>(response, {
    maxLineBytes: RESPONSE_LIMITS.nodeLine.max,
    parse: parseJson,
  });
}

/** The message of an error that may quote a node's response. */
export function failureReason(error: unknown): string {
  return abbreviate(errorMessage(error), RESPONSE_LIMITS.errorMessage.max);
}
