import type { Diagnosis, Finding } from '../../../common/api/health/findings.ts';
import { KINDS } from '../../model/health/kinds.ts';

/** A finding, with what alerts need to know about it. */
export interface Condition extends Finding {
  /** The volume or host that it concerns, which other services may report too. */
  readonly about?: string | undefined;
  /** The slots that have no answering task because of it. */
  readonly downSlots?: readonly string[];
  /** It is a reason why the service does not serve. */
  readonly stopsService?: boolean;
  /** Its slots keep failing and restarting, whatever the cause that `kind` names. */
  readonly isCrashLoop?: boolean;
  /** It raises no alert: it is expected, or the alert of another object covers it. */
  readonly isMuted?: boolean;
  /** An alert has no details. */
  readonly alertSummary?: string;
  /** Its alert has no delay. */
  readonly isUrgent?: boolean;
}

/** A diagnosis that has yet to be sorted, judged and limited. */
export interface Examination
  extends Pick<
    Diagnosis,
    'object' | 'status' | 'serving' | 'checks' | 'stableAfterMs' | 'releases'
  > {
  readonly findings: readonly Condition[];
}

export function toFinding(condition: Condition): Finding {
  const {
    about,
    downSlots,
    stopsService,
    isCrashLoop,
    isMuted,
    alertSummary,
    isUrgent,
    ...finding
  } = condition;
  const { culprit, actions } = KINDS[finding.kind];
  return { culprit, ...(actions && { actions }), ...finding };
}
