/** A copy, because a slice would keep a whole message or a slab of the buffer pool in memory. */
export function unpooled(bytes: Uint8Array): Buffer {
  return Buffer.from(new Uint8Array(bytes).buffer);
}
