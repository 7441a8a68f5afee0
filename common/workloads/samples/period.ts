/** Between two reports of a node that samples anything. A held request triggers one at once. */
export const SAMPLE_PERIOD_MS = 2000;
