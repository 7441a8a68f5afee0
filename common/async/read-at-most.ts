/**
 * Reads a whole stream of untrusted length. Throws the result of `tooLong` as soon as it exceeds
 * `max` bytes, without reading further.
 */
export async function readAtMost(
  source: AsyncIterable<Uint8Array>,
  max: number,
  tooLong: () => Error,
): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of source) {
    size += chunk.length;
    if (size > max) throw tooLong();
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
