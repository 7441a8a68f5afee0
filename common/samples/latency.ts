/**
 * Exclusive upper bounds of the latency histogram's buckets. One more bucket holds the rest, and
 * a histogram may omit trailing zeros. Nodes of different releases share these, so they never change.
 */
export const LATENCY_BOUNDS_MS: readonly number[] = [
  1, 2, 3, 4, 6, 8, 12, 16, 24, 32, 48, 64, 96, 128, 192, 256, 384, 512, 768, 1024, 1536, 2048,
  3072, 4096, 6144, 8192, 12288, 16384, 24576, 32768, 49152, 65536,
];

export type LatencyHistogram = readonly number[];

export function addHistogram(sum: number[], histogram: LatencyHistogram): void {
  for (const [bucket, count] of histogram.entries()) sum[bucket] = (sum[bucket] ?? 0) + count;
}

/** Interpolates within a bucket; 0 for an empty histogram. */
export function quantileMs(histogram: LatencyHistogram, quantile: number): number {
  let rank = quantile * histogram.reduce((sum, count) => sum + count, 0);
  for (const [bucket, count] of histogram.entries()) {
    if (count > 0 && rank <= count) {
      const lower = LATENCY_BOUNDS_MS[bucket - 1] ?? 0;
      return lower + (((LATENCY_BOUNDS_MS[bucket] ?? lower) - lower) * rank) / count;
    }
    rank -= count;
  }
  return 0;
}
