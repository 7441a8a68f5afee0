import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import type { NodeApiClient } from './client.ts';
import { COPY_PATH, type WantedImage } from './protocol.ts';
import { responseText } from './response-text.ts';

/** Resolves once the node has stored the image; rejects with the node's error otherwise. */
export async function requestCopy(
  engines: NodeApiClient,
  nodeId: string,
  { bytes, reference }: WantedImage,
  signal: AbortSignal,
): Promise<void> {
  const query = new URLSearchParams({ reference, bytes: String(bytes) });
  const request = engines.request(nodeId, { method: 'POST', path: `${COPY_PATH}?${query}` });
  const end = () => request.destroy();
  signal.addEventListener('abort', end, { once: true });
  try {
    request.end();
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    const answer = await responseText(response);
    if (response.statusCode !== 200)
      throw new Error(`node ${nodeId} failed to replicate the image: ${answer}`);
  } finally {
    signal.removeEventListener('abort', end);
  }
}
