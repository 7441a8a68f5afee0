import { durationMs } from '../../common/docker/duration.ts';
import { CLUSTER_LIMITS } from '../../common/limits/cluster.ts';
import {
  RestartPolicy_RestartCondition as Condition,
  type RestartPolicy,
} from '../../proto/gen/swarm/specs.ts';

const DEFAULT_RESTART_DELAY_MS = 5_000;

export interface Restart {
  readonly condition: Condition;
  readonly delayMs: number;
  readonly maxAttempts: number;
  /** 0 is for ever. */
  readonly windowMs: number;
}

export function restartOf(policy: RestartPolicy | undefined): Restart {
  const attempts = policy?.maxAttempts ?? 0;
  return {
    condition: policy?.condition ?? Condition.ANY,
    delayMs: durationMs(policy?.delay, DEFAULT_RESTART_DELAY_MS),
    // Each attempt is a stored task, so a number that an earlier release stored may be too high to count to.
    maxAttempts: attempts > CLUSTER_LIMITS.restartAttempts.max ? 0 : attempts,
    windowMs: durationMs(policy?.window, 0),
  };
}
