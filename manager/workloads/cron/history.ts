import { abbreviate } from '../../../common/base/abbreviate.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import { JobRun, JobRun_State as State } from '../../../proto/gen/swarm/objects.ts';

/** Pure operations on the records of a cron job, which are kept oldest first. */

const MESSAGE_MAX = 400;

/** Consecutive instants of a schedule. */
export interface Span {
  readonly first: number;
  readonly last: number;
  readonly count: number;
  /** Counting stopped early: there are more than `count`. */
  readonly isCountPartial?: boolean;
}

export function isActive({ state }: JobRun): boolean {
  return state === State.RUNNING;
}

export function ended(run: JobRun, state: State, message: string, now: number): JobRun {
  return { ...run, state, message: abbreviate(message, MESSAGE_MAX), endedAt: new Date(now) };
}

/** Extends the last record if it has the same reason, so that a streak of any length takes one record. */
export function withSkipped(runs: readonly JobRun[], span: Span, message: string): JobRun[] {
  const last = runs.at(-1);
  const streak = last?.state === State.SKIPPED && last.message === message ? last : undefined;
  const record = JobRun.fromPartial({
    state: State.SKIPPED,
    message,
    scheduledAt: streak?.scheduledAt ?? new Date(span.first),
    skippedUntil: new Date(span.last),
    skippedCount: (streak?.skippedCount ?? 0) + span.count,
    isCountPartial: Boolean(streak?.isCountPartial || span.isCountPartial),
  });
  return [...(streak ? runs.slice(0, -1) : runs), record];
}

/** Skips have their own limit, so that they never displace a run and its logs. */
export function trimmed(runs: readonly JobRun[], history: number): JobRun[] {
  const skipped = runs.filter(({ state }) => state === State.SKIPPED);
  // By end time: a long run must not be dropped the moment it ends.
  const finished = runs
    .filter(({ endedAt }) => endedAt)
    .sort((a, b) => Number(a.endedAt) - Number(b.endedAt));
  const dropped = new Set([
    ...skipped.slice(0, -CLUSTER_LIMITS.cronSkipRecords.max),
    ...finished.slice(0, -history),
  ]);
  return runs.filter((run) => !dropped.has(run));
}
