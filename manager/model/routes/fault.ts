/** Why a route does not serve. */
export interface RouteFault {
  /** It is expected to pass by itself. */
  readonly isPending: boolean;
  readonly problem: string;
  /** Sentences; empty if there is nothing to do, or if `problem` has the remedy. */
  readonly advice: string;
}

export function pending(problem: string): RouteFault {
  return { isPending: true, problem, advice: '' };
}

export function failing(problem: string, advice = ''): RouteFault {
  return { isPending: false, problem, advice };
}
