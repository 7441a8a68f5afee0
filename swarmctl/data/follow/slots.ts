// Waits for the tasks that an operation has stopped.

import type { VolumeSlot } from '../../../common/api/data/backups.ts';
import type { ServiceObject, TaskObject } from '../../../common/api/docker/objects.ts';
import { type Finding, START_BLOCKERS } from '../../../common/api/health/findings.ts';
import { formatDuration } from '../../../common/formats/duration.ts';
import { CliError } from '../../base/cli-error.ts';
import { filtersQuery, ignoreNotFound } from '../../client/client.ts';
import { poll, THROUGH_RESTART } from '../../client/poll.ts';
import { type Context, print } from '../../output/context.ts';
import { Lines } from '../../output/lines.ts';
import {
  describeFinding,
  fetchDiagnosis,
  LastingErrors,
  stableAfterMs,
} from '../../service/progress/findings.ts';
import { awaitServing } from '../../service/progress/serving.ts';

export interface Resumption {
  readonly slots: readonly VolumeSlot[];
  /** Where they must run; any node by default. */
  readonly nodeId?: string | undefined;
  /** Earlier failures were without the data. By default, so are those that the first poll finds. */
  readonly finishedAt?: string | undefined;
  /** Completes "the data is". */
  readonly outcome: string;
}

export interface ResumeOptions {
  readonly quiet?: boolean | undefined;
  /** Only names the slots that are starting. */
  readonly isBrief?: boolean;
  /** In nanoseconds; 0 for none. By default, the wait lasts while a task is starting. */
  readonly timeout?: number | undefined;
}

interface SlotState extends VolumeSlot {
  readonly runningId: string | undefined;
  readonly status: string;
  /** An error that has outlasted its grace. */
  readonly failure: Finding | undefined;
  readonly verifyMs: number;
}

export function slotName({ Service, Slot }: VolumeSlot): string {
  return `${Service}.${Slot}`;
}

/** The inverse of `slotName`. */
export function slotsNamed(names: readonly string[]): VolumeSlot[] {
  return names.flatMap((name) => {
    const [, Service, slot] = /^(.+)\.(\d+)$/.exec(name) ?? [];
    return Service ? [{ Service, Slot: Number(slot) }] : [];
  });
}

/**
 * Resolves once the slots run steadily and their services serve. Unlike `waitUntilConverged` it ignores
 * other slots, and the state of the last update, which the loss of the data may have paused.
 */
export async function waitUntilResumed(
  context: Context,
  resumption: Resumption,
  { quiet = false, isBrief = false, timeout }: ResumeOptions,
): Promise<void> {
  const screen = new Lines(context, { quiet });
  const began = performance.now();
  const runningSince = new Map<string, number>();
  const readers = resumption.slots.map((slot) => slotReader(context, resumption, slot));
  const readAll = () => Promise.all(readers.map((read) => read()));
  for await (const all of poll(readAll, THROUGH_RESTART)) {
    const now = performance.now();
    const states = all.filter((state) => state !== undefined);
    const waiting = states.filter(({ runningId, verifyMs }) => {
      if (!runningId) return true;
      const since = runningSince.get(runningId) ?? now;
      runningSince.set(runningId, since);
      return now - since < verifyMs;
    });
    screen.show(
      waiting.map((one) =>
        isBrief ? `starting ${slotName(one)}` : `${slotName(one)}: ${one.status}`,
      ),
    );
    for (const state of waiting.filter(({ runningId }) => !runningId)) {
      const problem = problemOf(state, now - began, timeout);
      if (problem)
        throw new CliError(`the data is ${resumption.outcome}, but ${slotName(state)} ${problem}`);
    }
    if (waiting.length > 0) continue;
    for (const service of new Set(states.map(({ Service }) => Service))) {
      const timeoutMs = timeout === undefined ? undefined : timeoutMsOf(timeout) - (now - began);
      const outage = await awaitServing(context, service, (line) => screen.show([line]), timeoutMs);
      if (outage) throw new CliError(`the data is ${resumption.outcome}, but ${outage}`);
    }
    if (!quiet && !isBrief && states.length > 0)
      print(context, `Running: ${states.map(slotName).join(', ')}.`);
    return;
  }
}

/** Its result is undefined for a slot that is not meant to run: a job's, or one that is removed or scaled away. */
function slotReader(
  { api }: Context,
  { nodeId, finishedAt }: Resumption,
  slot: VolumeSlot,
): () => Promise<SlotState | undefined> {
  const errors = new LastingErrors();
  let earlierIds: readonly string[] | undefined;
  return async () => {
    const service = await api.get<ServiceObject>(`/services/${slot.Service}`).catch(ignoreNotFound);
    const replicated = service?.Spec.Mode?.Replicated;
    if (!service || !replicated || service.Stopped) return undefined;
    const tasks = await api.get<TaskObject[]>('/tasks', filtersQuery([`service=${service.ID}`]));
    const wanted = tasks.filter(({ DesiredState }) => /^(ready|running)$/.test(DesiredState));
    const current = wanted.findLast(({ Slot }) => Slot === slot.Slot);
    if (!current && new Set(wanted.map(({ Slot }) => Slot)).size >= (replicated.Replicas ?? 1))
      return undefined;
    const allFailed = tasks.filter(
      ({ Slot, Status }) => Slot === slot.Slot && /^(failed|rejected)$/.test(Status.State),
    );
    earlierIds ??= allFailed
      .filter(({ UpdatedAt }) => !finishedAt || Date.parse(UpdatedAt) <= Date.parse(finishedAt))
      .map(({ ID }) => ID);
    const failed = allFailed.filter(({ ID }) => !earlierIds?.includes(ID));
    const { State = 'stopped', Err = failed.at(-1)?.Status.Err } = current?.Status ?? {};
    const isRunning = State === 'running' && (!nodeId || current?.NodeID === nodeId);
    const diagnosis = current
      ? await fetchDiagnosis(api, 'task', current.ID)
      : await fetchDiagnosis(api, 'service', service.ID);
    // The next restart decides on a failure from before, unless none is allowed.
    const isNews = ({ task }: Finding) => !current || !earlierIds?.includes(task?.id ?? '');
    return {
      ...slot,
      runningId: isRunning ? current?.ID : undefined,
      status: isRunning ? 'verifying that it is stable' : Err || State,
      failure: errors.observe(diagnosis?.findings.filter(isNews) ?? [], performance.now()),
      verifyMs: stableAfterMs(diagnosis),
    };
  };
}

/** Why to stop waiting for a slot that does not run; undefined if it may yet start. */
function problemOf(
  { Service, failure, status }: SlotState,
  waitedMs: number,
  timeoutNs: number | undefined,
): string | undefined {
  const hint = `See \`swarmctl why ${Service}\`.`;
  const hasFailed = failure?.task?.error && !START_BLOCKERS.includes(failure.kind);
  if (hasFailed || failure?.kind === 'task-rejected')
    return `keeps failing: ${failure?.task?.error ?? status}\n${hint}`;
  if (timeoutNs === undefined) return failure && `does not run\n${describeFinding(failure)}`;
  const timeoutMs = timeoutMsOf(timeoutNs);
  if (waitedMs <= timeoutMs) return undefined;
  return `is not running after ${formatDuration(timeoutMs)}: ${status}\n${hint}`;
}

function timeoutMsOf(timeoutNs: number): number {
  return timeoutNs / 1e6 || Infinity;
}

/** For a command that has said what it restarts, so only a terminal shows the wait. */
export function waitSilently(
  context: Context,
  resumption: Resumption,
  quiet = false,
): Promise<void> {
  return waitUntilResumed(context, resumption, {
    quiet: quiet || !context.isTerminal,
    isBrief: true,
  });
}
