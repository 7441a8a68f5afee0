import type { Finding } from '../../../../common/api/health/findings.ts';
import { abbreviate } from '../../../../common/base/abbreviate.ts';
import { ALERT_LIMITS } from '../../../../common/limits/alerts.ts';
import { advise, alternatives, sentences } from '../../../../common/remedies/advise.ts';
import { command } from '../../../../common/remedies/commands.ts';
import { withoutHiddenValues } from '../../../../common/workloads/hidden-values.ts';
import { formatComparison, formatFigures } from '../../../../common/workloads/policies/figures.ts';
import { comparisonToApi } from '../../../../common/workloads/policies/figures-to-api.ts';
import { withoutCheckOutput } from '../../../../common/workloads/tasks/errors.ts';
import {
  type CanaryComparison,
  type CanaryStatus,
  CanaryStatus_Phase as Phase,
  CanaryComparison_Verdict as Verdict,
} from '../../../../proto/gen/swarm/canary.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import { TaskReason } from '../../../../proto/gen/swarm/types.ts';
import {
  activeCanary,
  hasStableVersion,
  splitsRequests,
  stepShare,
} from '../../../model/services/canary.ts';
import { operation } from '../../../model/specs/remedy-subject.ts';
import { reasonOf } from '../../../model/tasks/reason.ts';
import { byAge, endedByItself } from '../../../model/tasks/tasks.ts';
import { isDeployedSince } from '../../../stacks/revisions.ts';
import { responseAdvice } from '../../../workloads/services/release-advice.ts';
import type { Condition } from '../condition.ts';
import type { Context } from '../context.ts';
import { evidenceOf, serviceRef, timestamp } from '../describe.ts';

/** No further release may follow a failure, so it must also age. */
const RECENT_FAILURE_MS = 24 * 3_600_000;

/** The latest release, if it failed as a canary. This outlasts the update status, which a stack's rollback clears. */
export function failedRelease({ canaryStatus }: Service): CanaryStatus | undefined {
  return canaryStatus?.phase === Phase.FAILED ? canaryStatus : undefined;
}

function hasEndedRecently({ endedAt }: CanaryStatus, now: number): boolean {
  return Math.abs(now - (endedAt?.getTime() ?? 0)) < RECENT_FAILURE_MS;
}

export function canaryFinding(context: Context, service: Service): Condition | undefined {
  const failed = failedRelease(service);
  if (failed) return failedFinding(context, service, failed);
  const active = activeCanary(service);
  return active && activeFinding(service, active);
}

/** Absent if the canary failed before a step was measured. */
function failedComparison({ results }: CanaryStatus): CanaryComparison | undefined {
  return results.findLast(({ verdict }) => verdict === Verdict.FAILED);
}

function failureReason(canary: CanaryStatus): string {
  return failedComparison(canary)?.reason ?? canary.message;
}

function failedFinding({ tx, now }: Context, service: Service, canary: CanaryStatus): Condition {
  const tasks = tx
    .find('task', { serviceId: service.id })
    .filter((task) => task.canary?.id === canary.id)
    .sort(byAge);
  const quoted = tasks.findLast(endedByItself) ?? tasks.at(-1);
  const comparison = failedComparison(canary);
  const state = hasStableVersion(service)
    ? 'The old tasks still run'
    : 'The release was rolled back';
  const remedy =
    quoted && reasonOf(quoted) === TaskReason.BAD_RESPONSES && advise` ${responseAdvice(service)}`;
  return {
    kind: 'canary-failed',
    severity:
      hasEndedRecently(canary, now) && !isDeployedSince(tx, service, canary.endedAt)
        ? 'warning'
        : 'info',
    object: serviceRef(service),
    since: timestamp(canary.endedAt?.getTime()),
    summary: `the canary failed at ${stepShare(canary)}%: ${failureReason(canary)}`,
    alertSummary: alertSummary(canary, comparison),
    details: comparison ? figureLines(comparison) : [],
    ...advise`${state}. Fix the cause and release again.${remedy}`,
    task: quoted && evidenceOf(tx, quoted),
  };
}

function alertSummary(canary: CanaryStatus, comparison: CanaryComparison | undefined): string {
  const figures = comparison ? ` (${formatComparison(comparisonToApi(comparison))})` : '';
  const head = `the canary failed at ${stepShare(canary)}%${figures}: `;
  // Only the reason is shortened, and after its redaction, which matches whole phrases.
  const reason = withoutHiddenValues(withoutCheckOutput(failureReason(canary)));
  return head + abbreviate(reason, ALERT_LIMITS.summary.max - head.length);
}

function activeFinding(service: Service, canary: CanaryStatus): Finding {
  const { phase, step, policy, results, startedAt } = canary;
  const object = serviceRef(service);
  const last = results.at(-1);
  const base = {
    severity: 'info',
    object,
    since: timestamp(startedAt?.getTime()),
    details: [
      ...(last ? [`At ${last.share}%: ${last.reason}`, ...figureLines(last)] : []),
      ...(splitsRequests(service)
        ? [`The header "${policy?.header}: always" selects the new version.`]
        : []),
    ],
  } as const;
  if (phase === Phase.AWAITING_PROMOTION) {
    return {
      ...base,
      kind: 'canary-awaiting-promotion',
      summary: `the canary is at ${canary.share}%, and awaits promotion`,
      ...sentences(
        alternatives([command('promote-canary', object.name), operation('roll-back', service)]),
      ),
    };
  }
  const summary = `the canary is in step ${step + 1} of ${policy?.steps.length} (${stepShare(canary)}%): ${canary.message}`;
  return { ...base, kind: 'canary-running', summary, advice: '' };
}

function figureLines(comparison: CanaryComparison): string[] {
  const { Canary, Stable } = comparisonToApi(comparison);
  return [`new: ${formatFigures(Canary)}`, `old: ${formatFigures(Stable)}`];
}
