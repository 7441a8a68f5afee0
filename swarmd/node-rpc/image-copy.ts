import { RESPONSE_LIMITS } from '../../common/limits/http.ts';
import type { NodeApiClient } from './client.ts';
import { COPY_PATH, type WantedImage } from './protocol.ts';
import { responseText, responseTo } from './response.ts';

/** Resolves once the node has stored the image; rejects with the node's error otherwise. */
export async function requestCopy(
  engines: NodeApiClient,
  nodeId: string,
  { bytes, reference }: WantedImage,
  signal: AbortSignal,
): Promise<void> {
  const query = new URLSearchParams({ reference, bytes: String(bytes) });
  const request = engines.request(nodeId, { method: 'POST', path: `${COPY_PATH}?${query}` });
  const response = await responseTo(request.end(), signal);
  const answer = await responseText(response, RESPONSE_LIMITS.nodeAcknowledgement.max);
  if (response.statusCode !== 200)
    throw new Error(`node ${nodeId} failed to replicate the image: ${answer}`);
}
