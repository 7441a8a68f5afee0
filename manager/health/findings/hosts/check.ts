import { type Check, type Finding, SEVERITIES } from '../../../../common/api/health/findings.ts';

/** The result of one check of a host. */
export interface Outcome {
  /** What was found, in one line. */
  readonly summary: string;
  readonly findings: readonly Finding[];
  readonly isSkipped?: boolean;
}

export function skipped(summary: string): Outcome {
  return { summary, findings: [], isSkipped: true };
}

export function checkOf(name: Check['name'], { summary, findings, isSkipped }: Outcome): Check {
  const worst = SEVERITIES.find((one) => findings.some(({ severity }) => severity === one));
  const state = worst === 'info' ? 'pending' : (worst ?? 'ok');
  return { name, state: isSkipped ? 'skipped' : state, summary };
}
