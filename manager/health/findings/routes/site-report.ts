// The site check of the changes that make no revision: restores, promotions, restarts and updates of one service.

import type { Site, SiteRoute } from '../../../../common/api/health/site.ts';
import type { Clock } from '../../../../common/async/clock.ts';
import { sleep } from '../../../../common/async/clock.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import type {
  ProbeSiteRequest,
  ProbeSiteResponse,
  SiteAnswer,
} from '../../../../proto/gen/swarm/stacks.ts';
import { isTurnedOff } from '../../../model/dependencies.ts';
import { routeOfAnswer, siteRoutes, withClientAnswers } from '../../../stacks/site/ask.ts';
import type { Regression } from '../../../stacks/site/baseline.ts';
import { expectedAnswer, isWorse } from '../../../stacks/site/baseline.ts';
import { SITE_ROUND_MS, SiteCheck } from '../../../stacks/site/check.ts';
import { stackOf } from '../../../store/index-keys.ts';
import type { ReadTx } from '../../../store/types.ts';
import type { Answer } from '../../../workloads/response-checks/probe.ts';
import { GRADES } from '../../../workloads/response-checks/probe.ts';
import { answerFinding } from './site-findings.ts';

interface Components {
  readonly clock: Clock;
  readonly view: <T>(read: (tx: ReadTx) => T) => T;
  /** Runs on the leader. */
  readonly probeSite: (request: ProbeSiteRequest) => Promise<ProbeSiteResponse>;
}

export interface SiteQuery {
  readonly stacks: readonly string[];
  /** Each stands for its whole stack too. */
  readonly services: readonly Service[];
  /** The routes that were `better` before the change. */
  readonly recovered: readonly string[];
  readonly waits: boolean;
  /** Entry nodes' reports count too. They are current only around a deploy. */
  readonly hearsClients?: boolean;
}

const WORKED: Answer = { grade: GRADES.fine, text: 'working' };

export async function checkSite(
  { clock, view, probeSite }: Components,
  query: SiteQuery,
  signal: AbortSignal,
): Promise<Site> {
  const stacks = [
    ...new Set([
      ...query.stacks,
      ...query.services.flatMap((one) => stackOf('service', one) ?? []),
    ]),
  ];
  const services = view((tx) => [
    ...query.services.filter((one) => !stackOf('service', one)),
    ...stacks.flatMap((stack) => tx.find('service', { stack })),
  ]);
  const serviceIds = [
    ...new Set(view((tx) => siteRoutes(tx, services)).map(({ service }) => service.id)),
  ];
  const HasStopped = services.some(isTurnedOff);
  if (serviceIds.length === 0) return { State: 'succeeded', Routes: [], HasStopped };
  for (const check = new SiteCheck(clock); ; await sleep(clock, SITE_ROUND_MS, signal)) {
    const hasOldTasks = view((tx) => stacks.some((stack) => check.awaitedTask(tx, stack)));
    if (hasOldTasks && query.waits) continue;
    const answers = check.withUnasked((await probeSite({ serviceIds, keepsWorst: true })).answers);
    const results = view((tx) =>
      (query.hearsClients ? withClientAnswers(tx, answers) : answers).flatMap(
        (answer) => resultOf(tx, answer, query) ?? [],
      ),
    );
    const State = hasOldTasks
      ? 'pending'
      : check.judge(results.flatMap(({ regression }) => regression ?? []));
    if (State !== 'pending' || !query.waits)
      return { State, Routes: results.map(({ row }) => row), HasStopped };
  }
}

function resultOf(
  tx: ReadTx,
  answer: SiteAnswer,
  { recovered }: SiteQuery,
): { row: SiteRoute; regression: Regression | undefined } | undefined {
  const served = routeOfAnswer(tx, answer);
  if (!served) return undefined;
  const expected = recovered.includes(answer.route) ? WORKED : expectedAnswer(tx, served, answer);
  const regression =
    expected && isWorse(answer, expected) ? { ...served, answer, expected } : undefined;
  const finding = answerFinding(tx, served, answer, regression);
  const row: SiteRoute = {
    Name: answer.route,
    Answer: answer.text,
    ...(regression && { Change: 'worse' }),
    ...(answer.grade === GRADES.fine && expected?.grade !== GRADES.fine && { Change: 'better' }),
    ...(finding && { Problem: [finding.summary, ...finding.details, finding.advice] }),
  };
  return { row, regression };
}
