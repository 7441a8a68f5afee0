// What a route is expected to answer, and how a stack's revisions record that.

import { routeName } from '../../../common/edge/routes/route.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import type {
  AcceptedAnswers,
  AcceptedAnswers_Answer as StoredAnswer,
} from '../../../proto/gen/swarm/releases.ts';
import type { SiteAnswer, Stack, StackRevision } from '../../../proto/gen/swarm/stacks.ts';
import type { ServiceRoute } from '../../model/routes/hosts.ts';
import { routesOfHost } from '../../model/routes/hosts.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { findStack } from '../../model/specs/stack-content.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { ReadTx } from '../../store/types.ts';
import { probedRoutes } from '../../workloads/response-checks/comparisons.ts';
import type { Answer } from '../../workloads/response-checks/probe.ts';
import { GRADES, probeName, rankOf } from '../../workloads/response-checks/probe.ts';
import { isSuccessful } from '../revisions.ts';
import { routeOfAnswer } from './ask.ts';

/** A route that answers worse than it did. */
export interface Regression extends ServiceRoute {
  readonly answer: SiteAnswer;
  readonly expected: Answer;
}

/** Compared with the stack's last successful revision, or else with the service's accepted release. */
export function regressionOf(tx: ReadTx, answer: SiteAnswer): Regression | undefined {
  const served = answer.grade > GRADES.fine && routeOfAnswer(tx, answer);
  const expected = served && expectedAnswer(tx, served, answer);
  return served && expected && isWorse(answer, expected)
    ? { ...served, answer, expected }
    : undefined;
}

export function expectedAnswer(
  tx: ReadTx,
  served: ServiceRoute,
  answer: Answer,
): Answer | undefined {
  const stack = findStack(tx, stackOf('service', served.service) ?? '');
  const revision = stack?.revisions.findLast(isSuccessful);
  // The first revision may adopt services that already work.
  if (stack && !revision) return counterpart(tx, stack.revisions[0]?.answersBefore, served, answer);
  return counterpart(tx, revision?.answers ?? served.service.acceptedAnswers, served, answer);
}

/** What `stored` has for a route, whose host or check path may have changed since. */
export function counterpart(
  tx: ReadTx,
  stored: AcceptedAnswers | undefined,
  { route }: ServiceRoute,
  answer: Answer,
): Answer | undefined {
  const { answers = [] } = stored ?? {};
  const named = (name: string) => answers.find((one) => one.route === name);
  const same = named(probeName(route)) ?? named(routeName(route));
  if (same || rankOf(answer) <= GRADES.missing) return same;
  const path = probeName(route).slice(route.host.length);
  return answers.find(({ route: name }) => {
    const [host = ''] = name.split('/');
    const isServed = routesOfHost(tx, host).some(
      (one) => one.route.port > 0 && probeName(one.route) === name,
    );
    return !isServed && name.slice(host.length) === path;
  });
}

/** A denial is no regression: the application has decided on it. */
export function isWorse(answer: Answer, expected: Answer): boolean {
  return answer.grade > GRADES.fine && rankOf(answer) > rankOf(expected);
}

/** The site may have begun to work after its deploy, as after a migration. Returns `revisions` if it has not. */
export function withImprovements(
  revisions: readonly StackRevision[],
  answers: readonly SiteAnswer[],
): readonly StackRevision[] {
  const revision = revisions.at(-1);
  // What runs after a failed deploy says nothing about the revision before it.
  if (!revision || !isSuccessful(revision)) return revisions;
  const known = revision.answers?.answers ?? [];
  const better = answers.filter((answer) => {
    const old = known.find(({ route }) => route === answer.route);
    // An error must not become the baseline of a route that has none.
    return old ? isWorse(old, answer) : rankOf(answer) <= GRADES.missing;
  });
  if (better.length === 0) return revisions;
  return revisions.with(-1, { ...revision, answers: toStored([...better, ...known]) });
}

/** For the stack's current revision, as it succeeds. A route that was not asked keeps its earlier answer. */
export function revisionAnswers(
  tx: ReadTx,
  { revisions, spec }: Stack,
  asked: readonly SiteAnswer[],
): AcceptedAnswers | undefined {
  const restored = revisions.find(({ number }) => number === revisions.at(-1)?.rollbackOf);
  const earlier = (restored?.answers ?? revisions.findLast(isSuccessful)?.answers)?.answers ?? [];
  if (asked.length + earlier.length === 0) return undefined;
  const names = new Set(
    tx
      .find('service', { stack: nameOf(spec) })
      .flatMap(probedRoutes)
      .map(probeName),
  );
  return toStored([...asked, ...earlier.filter(({ route }) => names.has(route))]);
}

/** The first answer of each route counts. */
export function toStored(all: readonly StoredAnswer[]): AcceptedAnswers {
  const answers = all.filter((one) => one === all.find(({ route }) => route === one.route));
  return {
    answers: answers
      .slice(0, ROUTE_LIMITS.siteRoutes.max)
      .map(({ route, grade, text }) => ({ route, grade, text })),
  };
}
