import type { DrainStatus, DrainStep } from '../../../common/api/cluster/maintenance.ts';
import { CliError } from '../../base/cli-error.ts';
import { poll } from '../../client/poll.ts';
import { problemLines } from '../../output/objects/problems.ts';
import { renderTable } from '../../output/table.ts';
import { escapeLine } from '../../output/text-output.ts';

/** A drain is stuck when only blocked steps have been left for this long. */
const BLOCKED_TIMEOUT_MS = 5_000;

interface Follower {
  readonly read: () => Promise<DrainStatus>;
  readonly show: (steps: readonly DrainStep[]) => void;
  /** Blocked steps that need no time to come free. */
  readonly isExpected?: (step: DrainStep) => boolean;
}

/** Waits until the node is drained or the drain is stuck, and returns the blocked steps. */
export async function followDrain(
  node: string,
  { read, show, isExpected = () => false }: Follower,
): Promise<DrainStep[]> {
  let movedAt = performance.now();
  for await (const { State, Steps } of poll(read)) {
    if (State === 'none') throw new CliError(`the drain of node ${node} was cancelled`);
    if (State === 'drained') break;
    show(Steps);
    const blocked = Steps.filter(isBlocked);
    const isStuck = blocked.length > 0 && Steps.every((step) => isBlocked(step) || stopsLast(step));
    if (!isStuck) movedAt = performance.now();
    else if (blocked.every(isExpected) || performance.now() - movedAt > BLOCKED_TIMEOUT_MS)
      return blocked;
  }
  return [];
}

export function drainTable(steps: readonly DrainStep[]): string {
  const rows = steps.map((step) => [step.Name, step.Action, describeStep(step)]);
  return renderTable(['NAME', 'ACTION', 'DETAILS'], rows);
}

export function blockedLines(blocked: readonly DrainStep[]): string[] {
  return blocked.flatMap(({ Name, Message, Hint = '' }) =>
    problemLines({ what: escapeLine(`${Name}: ${Message}`), advice: escapeLine(Hint) }),
  );
}

export function describeStep(step: DrainStep): string {
  return isBlocked(step) ? `blocked: ${step.Message}` : step.Message;
}

export function isBlocked({ State }: DrainStep): boolean {
  return State === 'blocked';
}

function stopsLast({ Action, State }: DrainStep): boolean {
  return Action === 'stop' && State === 'waiting';
}
