// The state machine of a service's releases. See docs/internals/releases.md.

import {
  CanaryStatus_Phase as CanaryPhase,
  type CanaryStatus,
} from '../../../proto/gen/swarm/canary.ts';
import type { Endpoint } from '../../../proto/gen/swarm/objects.ts';
import {
  type AcceptedAnswers,
  type Candidate,
  Candidate_Check as Check,
  type Failure,
  Rollout_Kind as Kind,
  Candidate_Phase as Phase,
  type Release,
  type ReleaseRecord,
  type Rollout,
  Rollout_State as State,
} from '../../../proto/gen/swarm/releases.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { imageOf } from '../specs/specs.ts';

/** The stored record with all its specs, and the fields of the service that change with it. */
export interface Releases extends ReleaseRecord {
  readonly current: Release;
  readonly accepted: Release;
  /** The target of `service rollback`. */
  readonly previous: Release | undefined;
  /** Of the accepted release. */
  readonly answers: AcceptedAnswers | undefined;
  /** Likewise, while a canary keeps it running. */
  readonly stableEndpoint: Endpoint | undefined;
  readonly latestCanary: CanaryStatus | undefined;
}

export interface Moment {
  readonly now: Date;
  readonly logicalTime: number;
}

export type ReleaseEvent =
  // Requests. `accepted` is that release with the same setting.
  | { kind: 'setting'; written: Release; accepted: ServiceSpec | undefined }
  | { kind: 'release'; written: Release; check: Check; holdsTargets?: boolean }
  | { kind: 'return'; written: Release; isRollback: boolean }
  | { kind: 'retry'; check: Check }
  | { kind: 'restart'; written: Release }
  // Former specs are too large, or may not run again. `trim` keeps one.
  | { kind: 'trim' | 'forget' }
  // The rollout.
  | { kind: 'begin'; isRollback?: boolean }
  | { kind: 'suspend' }
  | { kind: 'complete'; keptTasks?: number; detail?: string }
  | { kind: 'canary'; status: CanaryStatus | undefined; stableEndpoint?: Endpoint | undefined }
  // Evidence.
  | { kind: 'learn'; answers: AcceptedAnswers }
  | { kind: 'observe'; facts: Pick<Candidate, 'doubt' | 'isExposed' | 'holdsTargets'> }
  | { kind: 'pass'; facts?: Pick<Candidate, 'answers' | 'warning'> }
  | { kind: 'replaced'; revisionId: string }
  // Verdicts. Without `restored`, the candidate is held.
  | { kind: 'accept'; isRestart?: boolean }
  | { kind: 'reject'; failure: Failure; restored?: ServiceSpec };

const UNDOUBTED = { doubt: undefined, isExposed: undefined };

export function advance(from: Releases, event: ReleaseEvent, at: Moment): Releases {
  const { accepted, candidate, current, rollout, barrier } = from;
  const isHeld = candidate?.phase === Phase.HELD;
  const previous = isRollbackTarget(candidate) ? current : accepted;
  switch (event.kind) {
    case 'setting': {
      const kept = { ...accepted, spec: event.accepted };
      return {
        ...from,
        current: event.written,
        accepted: candidate ? kept : { ...accepted, ...event.written },
        previous: previous === current ? current : kept,
        rollout: afterSetting(rollout),
      };
    }
    case 'release': {
      const { written, check, holdsTargets } = event;
      return {
        ...withoutCandidate(from, accepted),
        current: written,
        previous,
        candidate: { phase: Phase.PENDING, check, holdsTargets },
        barrier: barrier && { ...barrier, release: barrier.release ?? current },
      };
    }
    case 'return':
      return {
        ...withoutCandidate(from, { ...accepted, ...event.written }),
        previous: event.isRollback && previous === accepted ? undefined : previous,
      };
    case 'retry': {
      const check = isHeld ? event.check : Math.max(event.check, candidate?.check ?? 0);
      const change = isHeld ? { check, phase: Phase.CHECKING, failure: undefined } : { check };
      const goesOn = rollout?.state === State.RUNNING && !isHeld;
      return {
        ...withCandidate(from, change),
        rollout: goesOn ? afterSetting(rollout) : undefined,
      };
    }
    case 'restart':
      return {
        ...from,
        current: event.written,
        rollout: begun(candidate && !isHeld ? Kind.UPDATE : Kind.RESTART, at),
      };
    case 'trim':
      return { ...from, earlier: undefined, previous: candidate ? accepted : from.previous };
    case 'forget': {
      const rest = { earlier: undefined, barrier: barrier?.release ? undefined : barrier };
      return { ...from, ...rest, accepted: candidate ? {} : accepted, previous: undefined };
    }
    case 'begin':
      return {
        ...withCandidate(from, { phase: candidate?.phase || Phase.CHECKING }),
        rollout: begun(event.isRollback ? Kind.ROLLBACK : Kind.UPDATE, at),
      };
    case 'suspend':
      if (from.stableEndpoint || isHeld) return from;
      return { ...withCandidate(from, UNDOUBTED), rollout: undefined };
    case 'complete':
      if (!rollout) return from;
      // A restart decides nothing about the release.
      if (candidate?.failure)
        return { ...from, rollout: paused({ ...rollout, kind: Kind.UPDATE }, candidate.failure) };
      return { ...from, rollout: completed(rollout, event, at) };
    case 'canary':
      return withCanary(
        { ...from, stableEndpoint: event.stableEndpoint ?? from.stableEndpoint },
        event.status,
        at,
      );
    case 'learn':
      return { ...from, answers: event.answers };
    case 'observe':
      return isHeld ? from : withCandidate(from, event.facts);
    case 'pass': {
      if (!candidate || isHeld) return from;
      const phase = candidate.phase === Phase.CANARY ? Phase.CANARY : Phase.ROLLING;
      const warning = candidate.warning ?? event.facts?.warning;
      return withCandidate(from, { ...UNDOUBTED, ...event.facts, warning, phase });
    }
    case 'replaced':
      return isHeld ? { ...from, barrier: { revisionId: event.revisionId } } : from;
    case 'accept': {
      if (!candidate || isHeld) return from;
      const { answers, warning } = candidate;
      const skippedImage = barrier?.release && imageOf(barrier.release.spec?.task);
      const settled = withoutCandidate(from, { ...current, acceptedAt: at.now, warning });
      return {
        ...settled,
        rollout,
        answers,
        earlier: event.isRestart ? from.earlier : { ...accepted, skippedImage },
      };
    }
    case 'reject':
      return rejected(from, event, at);
  }
}

/** A release that was tried and has not passed never becomes the previous spec. */
export function isRollbackTarget(candidate: Candidate | undefined): boolean {
  if (!candidate) return true;
  const { phase, check, holdsTargets } = candidate;
  if (phase === Phase.CHECKING) return check === Check.AWAIT;
  return !holdsTargets && (phase === Phase.PENDING || phase === Phase.ROLLING);
}

function withCandidate(from: Releases, change: Partial<Candidate>): Releases {
  return { ...from, candidate: from.candidate && { ...from.candidate, ...change } };
}

function withoutCandidate(from: Releases, accepted: Release): Releases {
  const cleared = { candidate: undefined, rollout: undefined, barrier: undefined };
  return { ...from, ...cleared, stableEndpoint: undefined, accepted, current: { ...accepted } };
}

/** The client of a setting must not take an earlier rollback for the failure of its own write. */
function afterSetting(rollout: Rollout | undefined): Rollout | undefined {
  if (rollout?.state === State.DONE) return rollout.keptTasks ? rollout : undefined;
  if (rollout?.state !== State.RUNNING || rollout.kind !== Kind.ROLLBACK) return rollout;
  return begun(Kind.UPDATE, { now: rollout.startedAt as Date, logicalTime: rollout.logicalTime });
}

function withCanary(from: Releases, canary: CanaryStatus | undefined, at: Moment): Releases {
  const next = { ...from, latestCanary: canary };
  if (!canary || !from.rollout) return next;
  if (canary.phase <= CanaryPhase.AWAITING_PROMOTION) {
    const rollout = {
      ...from.rollout,
      canary,
      message: `canary ${stepName(canary)}: ${canary.message}`,
    };
    return { ...withCandidate(next, { phase: Phase.CANARY }), previous: from.accepted, rollout };
  }
  if (canary.phase !== CanaryPhase.PROMOTED)
    return { ...next, rollout: { ...from.rollout, canary } };
  // Restarts that the canary has tolerated must not count against the rolling update.
  const rollout = { ...begun(Kind.UPDATE, at), startedAt: canary.startedAt, canary };
  return { ...withCandidate(next, { phase: Phase.ROLLING }), stableEndpoint: undefined, rollout };
}

export function stepName({ step, policy }: CanaryStatus): string {
  return `step ${step + 1} of ${policy?.steps.length} (${policy?.steps[step]}%)`;
}

function rejected(
  from: Releases,
  { failure, restored }: ReleaseEvent & { kind: 'reject' },
  at: Moment,
): Releases {
  const { accepted, candidate, rollout = begun(Kind.UPDATE, at) } = from;
  if (restored) {
    const message = `update rolled back${causeOf(failure)}`;
    return {
      ...withoutCandidate(from, { ...accepted, spec: restored }),
      previous: undefined,
      rollout: { ...begun(Kind.ROLLBACK, at), message, failure },
    };
  }
  return {
    ...withCandidate(from, {
      ...UNDOUBTED,
      phase: Phase.HELD,
      failure: candidate?.failure ?? failure,
    }),
    previous: candidate ? accepted : from.previous,
    rollout: paused(rollout, failure),
  };
}

function begun(kind: Kind, { now, logicalTime }: Moment): Rollout {
  const message = kind === Kind.ROLLBACK ? 'manually requested rollback' : 'update in progress';
  return { kind, state: State.RUNNING, message, startedAt: now, logicalTime };
}

function paused(rollout: Rollout, failure: Failure): Rollout {
  const message = `${nounOf(rollout)} paused${causeOf(failure)}`;
  return { ...rollout, state: State.PAUSED, message, failure, completedAt: undefined };
}

function completed(
  rollout: Rollout,
  { keptTasks, detail = '' }: ReleaseEvent & { kind: 'complete' },
  { now }: Moment,
): Rollout {
  const canary = rollout.canary?.phase === CanaryPhase.FAILED ? `: ${rollout.canary.message}` : '';
  const loss = rollout.failure?.loss ? `; ${rollout.failure.loss}` : '';
  const message = `${nounOf(rollout)} completed${detail}${canary}${loss}`;
  return { ...rollout, state: State.DONE, message, keptTasks, completedAt: now };
}

function nounOf({ kind }: Rollout): string {
  return kind === Kind.ROLLBACK ? 'rollback' : 'update';
}

/** Docker words a task's failure as a clause. */
function causeOf({ text, taskId, answer, obstacle, loss }: Failure): string {
  return (taskId || answer ? ' ' : ': ') + [text, obstacle, loss].filter(Boolean).join('; ');
}
