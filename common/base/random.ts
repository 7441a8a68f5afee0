import { randomBytes } from 'node:crypto';

/** Randomness as it is passed in. */
export interface Random {
  /** Uniform in [0, 1). */
  float(): number;
  bytes(size: number): Uint8Array;
}

const POOL_BYTES = 4096;
/** Longer values, such as keys, are not generated ahead of their use. */
const POOLED_MAX_BYTES = 24;
let pool: Buffer = Buffer.alloc(0);

/** Every new object needs an id, and the cost of OpenSSL's generator is mostly per call. */
function pooledBytes(size: number): Buffer {
  if (size > POOLED_MAX_BYTES) return randomBytes(size);
  if (pool.length < size) pool = randomBytes(POOL_BYTES);
  const bytes = Buffer.alloc(size);
  bytes.set(pool.subarray(0, size));
  pool = pool.fill(0, 0, size).subarray(size);
  return bytes;
}

export const systemRandom: Random = {
  float: () => pooledBytes(6).readUIntBE(0, 6) / 2 ** 48,
  bytes: pooledBytes,
};

/** Uniform integer in [low, high]. */
export function randomInt(random: Random, low: number, high: number): number {
  return low + Math.floor(random.float() * (high - low + 1));
}

/** A new array with the elements of `items` in random order (Fisher-Yates). */
export function shuffled<T>(random: Random, items: readonly T[]): T[] {
  const result = [...items];
  for (let i = result.length - 1; i > 0; i--) {
    const j = randomInt(random, 0, i);
    [result[i], result[j]] = [result[j] as T, result[i] as T];
  }
  return result;
}
