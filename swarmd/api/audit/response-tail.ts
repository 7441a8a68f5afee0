import type { ServerResponse } from 'node:http';

/** Longer than an error line, which has its message twice. */
const TAIL_BYTES = 64 * 1024;

/**
 * Keeps the end of what is written to a response, for proxied responses and progress streams. The
 * returned function gives its last line.
 */
export function watchLastLine(response: ServerResponse): () => string {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  const write = response.write;
  response.write = function (this: ServerResponse, ...args: Parameters<typeof write>) {
    const [chunk] = args as unknown as [string | Uint8Array];
    const data = typeof chunk === 'string' ? Buffer.from(chunk) : chunk;
    chunks.push(data);
    bytes += data.length;
    while (bytes - (chunks[0] as Uint8Array).length >= TAIL_BYTES) {
      bytes -= (chunks.shift() as Uint8Array).length;
    }
    return write.apply(this, args);
  } as typeof write;
  return () => {
    const text = Buffer.concat(chunks).toString().trimEnd();
    return text.slice(text.lastIndexOf('\n') + 1);
  };
}

/** The JSON object in a short text; empty for anything else. */
export function objectIn(text: unknown): Record<string, unknown> {
  const isText = typeof text === 'string' || Buffer.isBuffer(text);
  if (!isText || text.length > TAIL_BYTES) return {};
  try {
    return { ...JSON.parse(text.toString()) };
  } catch {
    return {};
  }
}
