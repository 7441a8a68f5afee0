import type { Result } from './summary.ts';

const KERNEL = 'the kernel lacks ';
const CORPUS = 'no third-party corpus at ';

/** The skip reason for a missing kernel feature. */
export const kernelLacks = (feature: string): string => KERNEL + feature;

/** The skip reason for other projects' files, which are neither in the repository nor in a package. */
export const noCorpus = (path: string): string => CORPUS + path;

export function isKernelSkip({ outcome, reason = '' }: Result): boolean {
  return outcome === 'skipped' && reason.startsWith(KERNEL);
}

/** Root can install everything else, so any other skip becomes a failure. */
export function enforceSkipPolicy(result: Result, isRoot: boolean): Result {
  const { outcome, reason = '' } = result;
  const isAllowed = !isRoot || reason.startsWith(KERNEL) || reason.startsWith(CORPUS);
  if (outcome !== 'skipped' || isAllowed) return result;
  const error = `skipped: ${reason}\nAs root, only the reasons in test/support/skips.ts may skip a test.`;
  return { ...result, kind: 'test', outcome: 'failed', error };
}
