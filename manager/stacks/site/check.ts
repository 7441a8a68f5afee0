import type { Clock } from '../../../common/async/clock.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import type { SiteAnswer } from '../../../proto/gen/swarm/stacks.ts';
import { backendsOf } from '../../model/routes/backends.ts';
import { newResponseCheck } from '../../model/routes/response-check.ts';
import { servingOf } from '../../model/serving.ts';
import { hasEnded, isRunnable } from '../../model/tasks/tasks.ts';
import { UNAVAILABLE_FACTOR } from '../../model/thresholds.ts';
import type { ReadTx } from '../../store/types.ts';
import { isLingering } from '../progress.ts';
import { routeOfAnswer } from './ask.ts';
import type { Regression } from './baseline.ts';
import { expectedAnswer } from './baseline.ts';

export const SITE_ROUND_MS = 500;
/** After a failure. Each stale connection of a pool fails once, between good answers. */
const GOOD_ROUNDS = 3;
/** Outlasts an entry node's report of requests that have ceased. */
const CLIENTS_TIMEOUT_MIN_MS = 15_000;
/** A stopping task reports its peers within this time, and entry nodes what clients get after its end. */
const REPORT_MS = 800;
/** The last task of a VIP gets new connections until it has drained. */
const DRAIN_MS = 10_000;
/** A grace period may be hours long. */
const OLD_TASKS_TIMEOUT_MS = 60_000;

export type SiteState = 'pending' | 'succeeded' | 'failed';

/** Judges rounds of answers, until the site is no worse than before or a route's time is up. */
export class SiteCheck {
  readonly #clock: Clock;
  readonly #createdAt: number;
  /** Monotonic, by route: its first regression, and the first that no starting server explains. */
  readonly #since = new Map<string, { readonly worse: number; wrong?: number }>();
  #goodRounds = GOOD_ROUNDS;
  #answers: readonly SiteAnswer[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#createdAt = clock.monotonic();
  }

  /** An old task that may still answer in place of its successor. No round counts until it has ended. */
  awaitedTask(tx: ReadTx, stack: string): Task | undefined {
    if (this.hasDoubts || this.#clock.monotonic() - this.#createdAt > OLD_TASKS_TIMEOUT_MS)
      return undefined;
    return tx.find('task', { stack }).find((task) => {
      const { hasPeers, anyPort, listening, ready } = task.status?.container ?? {};
      const isPrunedServer = (anyPort || listening || ready) && !tx.get('service', task.serviceId);
      const ageMs = Math.abs(this.#clock.now() - (task.meta?.updatedAt?.getTime() ?? 0));
      const isRecent = ageMs < (isPrunedServer ? DRAIN_MS : REPORT_MS);
      if (hasEnded(task) || task.jobIteration) return hasPeers && isRecent;
      return isLingering(tx, task) && (isRunnable(task) || hasPeers || isRecent);
    });
  }

  /** A new route cannot fail, but its backend gets one response timeout to start. */
  awaitsStart(tx: ReadTx, answer: SiteAnswer): boolean {
    const served = answer.mayBeStarting && routeOfAnswer(tx, answer);
    if (!served || expectedAnswer(tx, served, answer)) return false;
    // Clients wait for a routed task that does not listen, and name its port.
    if (backendsOf(tx, served, servingOf(tx, served.service), this.#clock.now()).fault)
      return false;
    return (
      this.#clock.monotonic() - this.#createdAt < (newResponseCheck(served.service)?.timeoutMs ?? 0)
    );
  }

  get hasDoubts(): boolean {
    return this.#since.size > 0;
  }

  /** A doubted route keeps its last answer if it can no longer be asked, as when its service falls asleep. */
  withUnasked(answers: readonly SiteAnswer[]): readonly SiteAnswer[] {
    const isUnasked = ({ route }: SiteAnswer) =>
      this.#since.has(route) && !answers.some((one) => one.route === route);
    this.#answers = [...answers, ...this.#answers.filter(isUnasked)];
    return this.#answers;
  }

  judge(regressions: readonly Regression[]): SiteState {
    this.#goodRounds = regressions.length > 0 ? 0 : this.#goodRounds + 1;
    if (this.#goodRounds >= GOOD_ROUNDS) return 'succeeded';
    return regressions.filter((one) => this.#isOverdue(one)).length > 0 ? 'failed' : 'pending';
  }

  #isOverdue({ answer, service }: Regression): boolean {
    const now = this.#clock.monotonic();
    const since = this.#since.get(answer.route) ?? { worse: now };
    this.#since.set(answer.route, since);
    if (!answer.mayBeStarting) since.wrong ??= now;
    const { timeoutMs = 0 } = newResponseCheck(service) ?? {};
    if (answer.isOfClients && now - since.worse < CLIENTS_TIMEOUT_MIN_MS) return false;
    if (answer.mayBeStarting) return now - since.worse >= UNAVAILABLE_FACTOR * timeoutMs;
    return now - (since.wrong ?? now) >= timeoutMs;
  }
}
