import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import type { NodeApiClient } from './client.ts';

/**
 * Answers when the image is there. With `bytes` it is a spare copy, which leaves room on the disk; without,
 * a container needs it, and it takes what there is, as for a task.
 */
export const COPY_PATH = '/cluster/image-copy';

/** An image that no registry has, of which a node is to keep a copy. */
export interface WantedImage {
  readonly reference: string;
  readonly bytes: number;
}

/** Resolves when the image is on this node. Throws when its disk would be too full. */
export type KeepImage = (image: WantedImage, signal?: AbortSignal) => Promise<void>;

/** Resolves when the image is on that node, and rejects with its reason when it will not be. */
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
    const answer = await text(response);
    if (response.statusCode !== 200) throw new Error(`node ${nodeId} has no copy: ${answer}`);
  } finally {
    signal.removeEventListener('abort', end);
  }
}

export function imageWanted(query: URLSearchParams): WantedImage {
  return { reference: query.get('reference') ?? '', bytes: Number(query.get('bytes')) };
}
