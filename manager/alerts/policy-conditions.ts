// The alert conditions of canaries and autoscaling.

import { abbreviate } from '../../common/abbreviate.ts';
import { withoutHiddenValues } from '../../common/docker/hidden-values.ts';
import { withoutCheckOutput } from '../../common/docker/task-errors.ts';
import { ALERT_LIMITS } from '../../common/limits/alerts.ts';
import { formatComparison } from '../../common/service-policies/figures.ts';
import { comparisonToApi } from '../../common/service-policies/figures-to-api.ts';
import type { Service } from '../../proto/gen/swarm/objects.ts';
import { type Stack, Stack_State as StackState } from '../../proto/gen/swarm/stacks.ts';
import { autoscaleFinding } from '../findings/autoscale-findings.ts';
import {
  failedComparison,
  failedRelease,
  failureReason,
  hasEndedRecently,
} from '../findings/canary-findings.ts';
import { stepShare } from '../model/canary.ts';
import { after, type Found } from './condition.ts';

/** Covers a burst of load. */
const AT_MAX_MS = 2 * 60_000;
const BLOCKED_MS = 60_000;
/** A stack records only the message of a service's failure. */
const CANARY_FAILURE = /^canary failed/;

export function canaryFailed(service: Service, now: number): Found | undefined {
  const canary = failedRelease(service);
  if (!canary || !hasEndedRecently(canary, now)) return undefined;
  const comparison = failedComparison(canary);
  const figures = comparison ? ` (${formatComparison(comparisonToApi(comparison))})` : '';
  const head = `the canary failed at ${stepShare(canary)}%${figures}: `;
  // Only the reason is shortened, and after its redaction, which matches whole phrases.
  const reason = withoutHiddenValues(withoutCheckOutput(failureReason(canary)));
  const summary = head + abbreviate(reason, ALERT_LIMITS.summary.max - head.length);
  return { kind: 'canary-failed', summary, causes: after(0), expires: true };
}

/** Then the alerts of its services say it all. */
export function isRolledBackByCanary({ state, failures }: Stack): boolean {
  return (
    state !== StackState.FAILED && failures.every(({ message }) => CANARY_FAILURE.test(message))
  );
}

export function scaleLimited(service: Service): Found | undefined {
  const { kind, summary = '', advice } = autoscaleFinding(service) ?? {};
  const text = { summary, ...(advice && { advice }) };
  if (kind === 'autoscale-at-max') return { ...text, kind, causes: after(AT_MAX_MS) };
  return kind === 'autoscale-blocked' ? { ...text, kind, causes: after(BLOCKED_MS) } : undefined;
}
