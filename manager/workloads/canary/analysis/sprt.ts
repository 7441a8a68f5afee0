/** A 2×2 table. A hit is a request with the bad outcome: it failed, or it was slow. */
export interface Table {
  readonly stable: Proportion;
  readonly canary: Proportion;
}

export interface Proportion {
  readonly hits: number;
  readonly total: number;
}

/** Larger rows are scaled down, which bounds the cost and still resolves 0.1 %. */
const MAX_ROW_TOTAL = 1000;
const RESCALE_ABOVE = 1e200;

/**
 * The log-likelihood of an odds ratio given the table's margins (Fisher's noncentral hypergeometric
 * distribution), up to a constant. The conditioning removes the rate that both versions share.
 */
export function conditionalLogLikelihood(table: Table, oddsRatio: number): number {
  const stable = scaledDown(table.stable);
  const canary = scaledDown(table.canary);
  const hits = stable.hits + canary.hits;
  const fewest = Math.max(0, hits - stable.total);
  const most = Math.min(hits, canary.total);
  let term = 1;
  let sum = 1;
  let logScale = 0;
  for (let x = fewest; x < most; x++) {
    term *=
      (oddsRatio * (canary.total - x) * (hits - x)) / ((x + 1) * (stable.total - hits + x + 1));
    sum += term;
    if (sum > RESCALE_ABOVE) {
      logScale += Math.log(sum);
      term /= sum;
      sum = 1;
    }
  }
  return (canary.hits - fewest) * Math.log(oddsRatio) - Math.log(sum) - logScale;
}

function scaledDown(row: Proportion): Proportion {
  if (row.total <= MAX_ROW_TOTAL) return row;
  return { hits: Math.round((row.hits * MAX_ROW_TOTAL) / row.total), total: MAX_ROW_TOTAL };
}

/**
 * The mixture sequential probability ratio test. Under the null hypothesis the mean likelihood
 * ratio ever reaches 1/alpha with probability at most alpha (Ville's inequality), so it may be
 * checked after every sample.
 */
export function isSignificant(logRatios: readonly number[], alpha: number): boolean {
  const sum = logRatios.reduce((total, logRatio) => total + Math.exp(logRatio), 0);
  return sum / logRatios.length >= 1 / alpha;
}
