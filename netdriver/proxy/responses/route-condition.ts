import { groupBy } from '../../../common/base/group-by.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import type { FailingRoute } from '../../../proto/gen/swarm/routes.ts';
import { Evidence, type Period } from './evidence.ts';

/**
 * `begins` and `ends` are fractions of the flows: each change is a Raft write, so they are far apart.
 * `lastingMs` outlasts a restart of a database.
 */
const DOWN = { begins: 0.9, ends: 0.5, failures: 5, lastingMs: 20_000 };
const DEGRADED = { begins: 0.25, ends: 0.15, failures: 10, lastingMs: 30_000 };

const RECENT_MS = 10_000;
/** A condition ends this long after the last failures, if requests succeed. It doubles with each relapse. */
const RECOVERY_MS = 10_000;
/** It ends after this time even without requests. */
const EXPIRY_MS = 120_000;
const RELAPSE_MS = 5 * 60_000;
/** During a deploy, whose site check waits for the report. A rollback ends before its tasks have recovered. */
const IN_DEPLOY = { failures: 3, successes: 3, relapseMs: 1_000, afterMs: 60_000 };

type State = Pick<FailingRoute, 'isDown' | 'response' | 'taskIds'>;

/** Decides whether a route's requests fail on this node. See docs/internals/canaries.md#response-checks. */
export class RouteCondition {
  readonly evidence: Evidence;
  state: State | undefined;
  #failedAt = 0;
  #downAt = 0;
  #easedAt = Number.NEGATIVE_INFINITY;
  #recoveryMs = RECOVERY_MS;
  #deployingAt = Number.NEGATIVE_INFINITY;
  /** The state rests on a streak alone. */
  #isEarly = false;

  constructor(path: string) {
    this.evidence = new Evidence(path);
  }

  /** `taskIds` are the tasks that get requests now. */
  evaluate(taskIds: ReadonlySet<string>, now: number, isDeploying = false): void {
    if (isDeploying) this.#deployingAt = now;
    if (this.state && this.#hasRecovered(this.state, now, isDeploying)) this.#end();
    const periods = this.evidence.periods(taskIds, now);
    if (!this.state?.taskIds.some((id) => taskIds.has(id))) this.state = undefined;
    if (!this.state?.isDown) {
      const certain = periods.filter(({ isDoubtful }) => !isDoubtful);
      this.#isEarly = isDeploying && this.#isOutage(now) && rateOf(certain.slice(-1)) > 0;
      if (this.#isEarly || exceeds(certain, DOWN, now)) this.#begin(certain, true, now);
      else if (!this.state && exceeds(periods, DEGRADED, now)) this.#begin(periods, false, now);
    }
    if (this.state) this.#followResponse(this.state, periods);
    if (this.state) this.#ease(this.state, periods, now);
  }

  /** A relapse must also last, or a route that fails at random would report without pause. */
  #isOutage(now: number): boolean {
    const { regressions, beganAt, failedAt } = this.evidence.streak;
    if (regressions < IN_DEPLOY.failures || now - failedAt >= RECENT_MS) return false;
    return now - this.#downAt >= RECENT_MS || failedAt - beganAt >= IN_DEPLOY.relapseMs;
  }

  #hasRecovered({ isDown }: State, now: number, isDeploying: boolean): boolean {
    const { regressions, successes, failedAt } = this.evidence.streak;
    if (isDeploying && now - failedAt >= RECENT_MS) return true;
    if (!isDown || now - this.#deployingAt > IN_DEPLOY.afterMs) return false;
    return regressions === 0 && (this.#isEarly || successes >= IN_DEPLOY.successes);
  }

  /** Only once the reported response has ceased, since each change is a Raft write. */
  #followResponse(state: State, periods: readonly Period[]): void {
    const failed = periods
      .slice(-2)
      .flatMap(({ flows }) => flows)
      .filter((flow) => flow.failed > 0);
    const response = failed.at(-1)?.response;
    if (response && !failed.some((flow) => flow.response === state.response))
      this.state = { ...state, response };
  }

  #end(): void {
    this.state = undefined;
    this.evidence.clear();
  }

  #begin(periods: readonly Period[], isDown: boolean, now: number): void {
    const isRelapse = now - this.#easedAt < RELAPSE_MS;
    this.#recoveryMs = isRelapse ? Math.min(2 * this.#recoveryMs, EXPIRY_MS) : RECOVERY_MS;
    this.#failedAt = this.#downAt = periods.at(-1)?.lastAt ?? now;
    const failed = periods.flatMap(({ flows }) => flows).filter((flow) => flow.failed > 0);
    const commonest = (field: 'taskId' | 'response') => {
      const groups = [...groupBy(failed, (flow) => flow[field])];
      const most = Math.max(...groups.map(([, flows]) => flows.length));
      return groups
        .sort(([, a], [, b]) => b.length - a.length)
        .flatMap(([value, flows]) => (2 * flows.length >= most ? value : []));
    };
    const taskIds = commonest('taskId').slice(0, ROUTE_LIMITS.failingTasks.max);
    this.state = { isDown, response: commonest('response')[0] ?? '', taskIds };
  }

  #ease(state: State, periods: readonly Period[], now: number): void {
    const recent = periods.filter(({ lastAt }) => now - lastAt < RECENT_MS);
    const lastAbove = (rate: number) =>
      rateOf(recent) >= rate ? (recent.findLast((one) => rateOf([one]) >= rate)?.lastAt ?? 0) : 0;
    this.#failedAt = Math.max(this.#failedAt, lastAbove(DEGRADED.ends));
    this.#downAt = Math.max(this.#downAt, lastAbove(DOWN.ends));
    const lastAt = periods.at(-1)?.lastAt ?? 0;
    const hasEnded = (at: number, afterMs: number) =>
      now - at >= (lastAt > at ? afterMs : EXPIRY_MS);
    if (hasEnded(this.#failedAt, this.#recoveryMs)) {
      this.#end();
      this.#easedAt = now;
    } else if (state.isDown && hasEnded(this.#downAt, this.#recoveryMs + RECENT_MS)) {
      this.state = { ...state, isDown: false };
      this.#easedAt = now;
    }
  }
}

/** Whether so many flows have failed for long enough, and still do. */
function exceeds(periods: readonly Period[], level: typeof DOWN, now: number): boolean {
  if ([1, 2].some((count) => rateOf(periods.slice(-count)) < level.begins)) return false;
  return periods.some((first, index) => {
    if (now - first.startedAt < level.lastingMs || rateOf([first]) < level.begins) return false;
    const since = periods.slice(index);
    const failures = since.flatMap(({ flows }) => flows).reduce((sum, one) => sum + one.failed, 0);
    return failures >= level.failures && rateOf(since) >= level.begins;
  });
}

function rateOf(periods: readonly Period[]): number {
  const flows = periods.flatMap((period) => period.flows);
  const sum = flows.reduce((total, { served, failed }) => total + failed / (served + failed), 0);
  return sum / Math.max(1, flows.length);
}
