import { type SiteAnswer, type Stack, StackFailure } from '../../../proto/gen/swarm/stacks.ts';
import { recordOf } from '../../model/releases/record.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { hasEnded } from '../../model/tasks/tasks.ts';
import type { ReadTx } from '../../store/types.ts';
import { isAcceptedSince } from '../../workloads/releases/revisions.ts';
import { GRADES, rankOf } from '../../workloads/response-checks/probe.ts';
import type { SiteComponents } from '../site/ask.ts';
import { askSite, siteRoutes, withClientAnswers } from '../site/ask.ts';
import type { Regression } from '../site/baseline.ts';
import { counterpart, isWorse, regressionOf } from '../site/baseline.ts';
import { SITE_ROUND_MS, SiteCheck } from '../site/check.ts';
import {
  answerText,
  changedKeys,
  failureText,
  regressionsText,
  siteAdvice,
} from '../site/describe.ts';

const POLL_MS = 50;

export interface RolloutEnd {
  readonly failure?: StackFailure;
  /** The failure is older than the deploy, so a rollback would cure nothing. */
  readonly isInherited?: boolean;
  readonly answers?: readonly SiteAnswer[];
}

interface Wait {
  readonly inMs: number;
  readonly doubt?: string;
}

/** The site check, as the last step of a rollout. It never awaits an answer, since it holds the lock of all stacks. */
export class SiteStep {
  readonly #components: SiteComponents;
  readonly #stack: Stack;
  readonly #check: SiteCheck;
  #round: { readonly answers: Promise<SiteAnswer[]>; isDone: boolean } | undefined;
  #nextAt = 0;

  constructor(components: SiteComponents, stack: Stack) {
    this.#components = components;
    this.#stack = stack;
    this.#check = new SiteCheck(components.clock);
  }

  /** Once a service has failed, a broken route is not merely starting. */
  async advance(hasFailedService: boolean): Promise<RolloutEnd | Wait> {
    const { store, clock } = this.#components;
    const round = this.#round;
    if (!round && clock.monotonic() >= this.#nextAt) return store.view((tx) => this.#begin(tx));
    if (!round?.isDone) return { inMs: POLL_MS };
    this.#round = undefined;
    this.#nextAt = clock.monotonic() + SITE_ROUND_MS;
    const answers = this.#check.withUnasked(await round.answers);
    return store.view((tx) => this.#judge(tx, withClientAnswers(tx, answers), hasFailedService));
  }

  #begin(tx: ReadTx): RolloutEnd | Wait {
    const { spec, revisions } = this.#stack;
    const { rollbackOf, isOnDemand } = revisions.at(-1) ?? {};
    // Both a rollback and `stack run` are ways to repair a site.
    if (!spec?.verifiesOnly && (rollbackOf || isOnDemand)) return {};
    const stack = nameOf(spec);
    const routes = siteRoutes(tx, tx.find('service', { stack }));
    if (routes.length === 0 && !this.#check.hasDoubts) return {};
    const old = this.#check.awaitedTask(tx, stack);
    if (old) {
      const doubt = `waiting for an old task of ${old.serviceAnnotations?.name} to stop answering`;
      return {
        inMs: 2 * POLL_MS,
        ...(old.status?.container?.hasPeers && !hasEnded(old) && { doubt }),
      };
    }
    const round = { answers: askSite(this.#components, routes, { keeps: 'worst' }), isDone: false };
    void Promise.allSettled([round.answers]).then(() => {
      round.isDone = true;
    });
    this.#round = round;
    return { inMs: POLL_MS };
  }

  #judge(tx: ReadTx, answers: readonly SiteAnswer[], hasFailedService: boolean): RolloutEnd | Wait {
    const stack = this.#stack;
    if (stack.spec?.skipsResponseCheck) return { answers };
    const regressions = answers
      .flatMap((answer) => regressionOf(tx, answer) ?? [])
      .filter((one) => !this.#isOverruled(tx, one));
    const state =
      hasFailedService && regressions.length > 0 ? 'failed' : this.#check.judge(regressions);
    if (state === 'succeeded') {
      const starting = answers.find((answer) => this.#check.awaitsStart(tx, answer));
      return starting ? { inMs: SITE_ROUND_MS, doubt: answerText(starting) } : { answers };
    }
    if (state === 'pending') return { inMs: SITE_ROUND_MS, doubt: regressionsText(regressions) };
    const isInherited = !regressions.some((one) => this.#workedBefore(tx, one));
    const spared = stack.spec?.rollsBackOnFailure ? ', so nothing is rolled back' : '';
    const note = isInherited ? `; it failed before this deploy too${spared}` : '';
    const message = failureText(tx, stack, regressions) + note;
    return {
      failure: StackFailure.fromPartial({
        message,
        advice: regressions[0] && siteAdvice(tx, stack, regressions[0]),
      }),
      isInherited,
    };
  }

  #workedBefore(tx: ReadTx, regression: Regression): boolean {
    if (this.#stack.spec?.verifiesOnly) return false;
    const { answersBefore } = this.#stack.revisions.at(-1) ?? {};
    const before = counterpart(tx, answersBefore, regression, regression.answer);
    // A service that slept was not asked.
    return !before || !isWorse(before, regression.expected);
  }

  /** Only the routed service has changed, and its clients have passed a release that lacks the page. */
  #isOverruled(tx: ReadTx, regression: Regression): boolean {
    const { answer, service } = regression;
    const revision = this.#stack.revisions.at(-1);
    return (
      rankOf(answer) === GRADES.missing &&
      revision !== undefined &&
      isAcceptedSince(recordOf(service).accepted, revision) &&
      changedKeys(tx, this.#stack).length === 1 &&
      this.#workedBefore(tx, regression)
    );
  }
}
