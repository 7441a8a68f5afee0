/**
 * The whole of a stream whose length others decide. Throws what `tooLong` makes as soon as there are more
 * than `max` bytes: what comes after them is not read.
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
