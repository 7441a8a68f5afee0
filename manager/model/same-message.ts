import { isDeepStrictEqual } from 'node:util';

interface Codec<T> {
  encode(message: T): { finish(): Uint8Array };
  decode(bytes: Uint8Array): T;
}

/** Ignores the order of map keys, and whether an unset field is absent or undefined. */
export function isSameMessage<T>(codec: Codec<T>, a: T | undefined, b: T | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  const [one, other] = [codec.encode(a).finish(), codec.encode(b).finish()];
  if (one.length !== other.length) return false;
  return (
    Buffer.compare(one, other) === 0 || isDeepStrictEqual(codec.decode(one), codec.decode(other))
  );
}
