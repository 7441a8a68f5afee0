// Follows the operations that the leader runs: moves, promotions and backup runs.

import { poll, THROUGH_RESTART } from '../../client/poll.ts';
import type { Context } from '../../output/context.ts';
import { Lines } from '../../output/lines.ts';

export interface OperationKind<T> {
  pathOf(operation: T): string;
  hasEnded(operation: T): boolean;
  progressOf(operation: T): string[];
  /** How to follow them again, once this daemon has stopped answering. */
  resumeHint(operations: readonly T[]): string;
  /** Called as soon as one ends. */
  report?(operation: T): void;
}

/** Shows the operations' progress, and resolves with their final states in the order that they ended. */
export async function follow<T>(
  context: Context,
  kind: OperationKind<T>,
  begun: readonly [T, ...T[]],
  { quiet = false }: { readonly quiet?: boolean | undefined } = {},
): Promise<[T, ...T[]]> {
  const screen = new Lines(context, { quiet });
  const ended: T[] = [];
  let running: readonly T[] = begun;
  const states = poll(async () => {
    const current: T[] = [];
    for (const one of running) current.push(await context.api.get<T>(kind.pathOf(one)));
    return current;
  }, THROUGH_RESTART);
  for (;;) {
    for (const operation of running.filter(kind.hasEnded)) {
      if (context.isTerminal) screen.show([]);
      kind.report?.(operation);
      ended.push(operation);
    }
    running = running.filter((one) => !kind.hasEnded(one));
    if (running.length === 0) return ended as [T, ...T[]];
    screen.show(running.flatMap(kind.progressOf));
    try {
      running = (await states.next()).value;
    } catch (error) {
      context.err.write(`${kind.resumeHint(running)}\n`);
      throw error;
    }
  }
}
