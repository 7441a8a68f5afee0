// Waits for the tasks that an operation has stopped.

import type { VolumeSlot } from '../../../common/api/data/backups.ts';
import { formatDuration } from '../../../common/formats/duration.ts';
import { CliError } from '../../base/cli-error.ts';
import { poll, THROUGH_RESTART } from '../../client/poll.ts';
import { type Context, print } from '../../output/context.ts';
import { Lines } from '../../output/lines.ts';
import { describeCause, type Followed, OutcomeFollower } from '../../service/progress/outcome.ts';
import { outageText } from '../../service/progress/serving.ts';

export interface Resumption {
  readonly slots: readonly VolumeSlot[];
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
 * Resolves once the slots have completed, or run steadily and serve. Unlike `waitUntilConverged` it ignores
 * other slots, and the state of the last update, which the loss of the data may have paused.
 */
export async function waitUntilResumed(
  context: Context,
  resumption: Resumption,
  { quiet = false, isBrief = false, timeout }: ResumeOptions,
): Promise<void> {
  const { slots, finishedAt: since = 'now' } = resumption;
  if (slots.length === 0) return;
  const screen = new Lines(context, { quiet });
  const began = performance.now();
  const follower = new OutcomeFollower(context.api, { services: slots.map(slotName), since });
  const namesOf = ({ name }: Followed) =>
    slots
      .filter(({ Service }) => Service === name)
      .map(slotName)
      .join(', ');
  for await (const outcomes of poll(() => follower.next(), THROUGH_RESTART)) {
    const waiting = outcomes.filter(({ state }) => state !== 'succeeded');
    screen.show(waiting.map((one) => waitLine(one, namesOf(one), isBrief)));
    for (const one of waiting) {
      const problem = problemOf(one, namesOf(one), performance.now() - began, timeout);
      if (problem) throw new CliError(`the data is ${resumption.outcome}, but ${problem}`);
    }
    if (waiting.length > 0) continue;
    const running = outcomes.filter(({ reason }) => reason === 'running');
    if (!quiet && !isBrief && running.length > 0)
      print(context, `Running: ${running.map(namesOf).join(', ')}.`);
    return;
  }
}

function waitLine(
  { name, reason, message = 'starting', cause }: Followed,
  slots: string,
  isBrief: boolean,
): string {
  if (reason === 'not-serving')
    return `waiting for ${name} to serve${cause ? `: ${cause.summary}` : ''}`;
  if (isBrief) return `starting ${slots}`;
  return `${slots}: ${reason === 'verifying' ? 'verifying that it is stable' : message}`;
}

/** Why to stop waiting. A timeout replaces the grace of a task that cannot start yet. */
function problemOf(
  outcome: Followed,
  slots: string,
  waitedMs: number,
  timeoutNs: number | undefined,
): string | undefined {
  const { name, reason, message = 'starting', isFinal } = outcome;
  const timeoutMs = (timeoutNs ?? 0) / 1e6 || Infinity;
  const isLate = waitedMs > timeoutMs && reason !== 'verifying';
  const hint = `See \`swarmctl why ${name}\`.`;
  if (reason === 'not-serving') return isFinal || isLate ? outageText(outcome) : undefined;
  if (isFinal && reason === 'tasks-failing') return `${slots} keeps failing: ${message}\n${hint}`;
  if (isFinal && timeoutNs === undefined) return `${slots} does not run\n${describeCause(outcome)}`;
  if (!isLate) return undefined;
  return `${slots} is not running after ${formatDuration(timeoutMs)}: ${message}\n${hint}`;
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
