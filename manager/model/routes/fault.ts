import type { Advice } from '../../../common/api/health/remedies.ts';
import { advise } from '../../../common/remedies/advise.ts';

/** Why a route does not serve. */
export interface RouteFault extends Advice {
  /** It is expected to pass by itself. */
  readonly isPending: boolean;
  readonly problem: string;
  /** Sentences; empty if there is nothing to do, or if `problem` has the remedy. */
  readonly advice: string;
}

export function pending(problem: string): RouteFault {
  return { isPending: true, problem, advice: '' };
}

export function failing(problem: string, advice: string | Advice = ''): RouteFault {
  return { isPending: false, problem, ...advise`${advice}` };
}
