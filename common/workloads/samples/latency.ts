/**
 * Exclusive upper bounds of the latency histogram's buckets. One more bucket holds the rest, and
 * a histogram may omit trailing zeros. Nodes of different releases share these, so they never change.
 */
export const LATENCY_BOUNDS_MS: readonly number[] = [
  1, 2, 3, 4, 6, 8, 12, 16, 24, 32, 48, 64, 96, 128, 192, 256, 384, 512, 768, 1024, 1536, 2048,
  3072, 4096, 6144, 8192, 12288, 16384, 24576, 32768, 49152, 65536,
];

const PARTS = 4;

/** Each bucket in up to four parts, so that a bound is at most an eighth above the last. These never change either. */
export const FINE_BOUNDS_MS: readonly number[] = LATENCY_BOUNDS_MS.flatMap((upper, bucket) => {
  const lower = LATENCY_BOUNDS_MS[bucket - 1] ?? 0;
  const parts = Math.min(PARTS, upper - lower);
  return Array.from({ length: parts }, (_, part) => lower + ((part + 1) * (upper - lower)) / parts);
});

/** By fine bucket, the bucket that contains it. */
const COARSE_BUCKETS: readonly number[] = [
  ...FINE_BOUNDS_MS.map((fine) => LATENCY_BOUNDS_MS.findIndex((bound) => bound >= fine)),
  LATENCY_BOUNDS_MS.length,
];

export type LatencyHistogram = readonly number[];

export function addHistogram(sum: number[], histogram: LatencyHistogram): void {
  for (const [bucket, count] of histogram.entries()) sum[bucket] = (sum[bucket] ?? 0) + count;
}

export function coarsened(fine: LatencyHistogram): number[] {
  const histogram: number[] = [];
  for (const [part, count] of fine.entries()) {
    const bucket = COARSE_BUCKETS[part] ?? LATENCY_BOUNDS_MS.length;
    histogram[bucket] = (histogram[bucket] ?? 0) + count;
  }
  return histogram;
}

export function fineBucketOf(bucket: number, end: 'fastest' | 'slowest' = 'fastest'): number {
  return end === 'fastest' ? COARSE_BUCKETS.indexOf(bucket) : COARSE_BUCKETS.lastIndexOf(bucket);
}

/** Puts each bucket's count into its fastest or its slowest part. */
export function refined(histogram: LatencyHistogram, end: 'fastest' | 'slowest'): number[] {
  const fine: number[] = [];
  for (const [bucket, count] of histogram.entries()) {
    const part = fineBucketOf(bucket, end);
    while (fine.length < part) fine.push(0);
    fine[part] = count;
  }
  return fine;
}

/** Interpolates within a bucket; 0 for an empty histogram. */
export function quantileMs(
  histogram: LatencyHistogram,
  quantile: number,
  bounds: readonly number[] = LATENCY_BOUNDS_MS,
): number {
  let rank = quantile * histogram.reduce((sum, count) => sum + count, 0);
  for (const [bucket, count] of histogram.entries()) {
    if (count > 0 && rank <= count) {
      const lower = bounds[bucket - 1] ?? 0;
      return lower + (((bounds[bucket] ?? lower) - lower) * rank) / count;
    }
    rank -= count;
  }
  return 0;
}
