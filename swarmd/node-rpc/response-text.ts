import { readAtMost } from '../../common/async/read-at-most.ts';
import { RESPONSE_LIMITS } from '../../common/limits/http.ts';

/** Reads a node's whole response. It is bounded, because a manager does not trust a worker. */
export async function responseText(
  response: AsyncIterable<Buffer>,
  max: number = RESPONSE_LIMITS.nodeResponse.max,
): Promise<string> {
  const tooLong = () => new Error(`a node's response is larger than ${max} bytes`);
  return (await readAtMost(response, max, tooLong)).toString();
}
