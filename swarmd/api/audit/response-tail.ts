import type { ServerResponse } from 'node:http';
import { onWrite } from '../http/node-internals.ts';

/** Longer than an error line, which has its message twice. */
const TAIL_BYTES = 64 * 1024;

/**
 * Keeps the end of what is written to a response, for proxied responses and progress streams. The
 * returned function gives its last line.
 */
export function watchLastLine(response: ServerResponse): () => string {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  onWrite(response, (chunk) => {
    const data = typeof chunk === 'string' ? Buffer.from(chunk) : chunk;
    chunks.push(data);
    bytes += data.length;
    while (bytes - (chunks[0] as Uint8Array).length >= TAIL_BYTES) {
      bytes -= (chunks.shift() as Uint8Array).length;
    }
  });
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
