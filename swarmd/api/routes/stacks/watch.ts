import type { StackState } from '../../../../common/api/stacks/stack.ts';
import { sleep } from '../../../../common/async/clock.ts';
import { type Pacing, TimeSlices } from '../../../../common/async/time-slices.ts';
import { Trigger } from '../../../../common/async/trigger.ts';
import {
  findStack,
  type ManagerApi,
  type StackStatus,
  stackOf,
  stackState,
  stackStatus,
} from '../../../../manager/index.ts';
import type { ResponseFilter } from '../../http/response-filter.ts';

export interface StackSource extends Pacing {
  readonly manager: Pick<ManagerApi, 'read' | 'readLocal' | 'subscribe'>;
}

const UNDER_WAY: readonly StackState[] = ['deploying', 'rolling-back', 'removing'];
/** A manager that has lost its quorum gets no commits. A linearizable read this often notices that. */
const QUORUM_CHECK_MS = 5_000;
/** The pause between two lines, per service: the cost of a line grows with the stack. */
const PAUSE_PER_SERVICE_MS = 1;

/** From this manager's store, which may change between the time slices. */
export function readStack(
  { manager, clock, yieldTurn }: StackSource,
  name: string,
  slices = new TimeSlices({ clock, yieldTurn }, 'api: stacks'),
): Promise<StackStatus | undefined> {
  return slices.run(manager.readLocal((tx) => stackStatus(tx, name, clock.now())));
}

/** A JSON line now and after each change, until nothing is under way. */
export async function* watchStack(
  source: StackSource,
  name: string,
  signal: AbortSignal,
  filter?: ResponseFilter,
): AsyncGenerator<string> {
  const { clock } = source;
  const changes = subscribe(source, name, signal);
  let last = '';
  try {
    for (;;) {
      const status = await readStack(source, name);
      if (!status) return;
      const { object, changesAt } = status;
      const line = `${JSON.stringify(filter?.(object) ?? object)}\n`;
      if (line !== last) yield line;
      last = line;
      if (!UNDER_WAY.includes(object.State)) return;
      await sleep(clock, object.Services.length * PAUSE_PER_SERVICE_MS, signal);
      await changes.next(changesAt - clock.now());
    }
  } finally {
    changes.close();
  }
}

/** Resolves when the removal of the stack has ended. */
export async function stackGone(
  source: StackSource,
  name: string,
  signal: AbortSignal,
): Promise<void> {
  const changes = subscribe(source, name, signal);
  try {
    for (;;) {
      const stack = source.manager.readLocal((tx) => findStack(tx, name));
      if (!stack || stackState(stack) !== 'removing') return;
      await changes.next(Infinity);
    }
  } finally {
    changes.close();
  }
}

function subscribe({ manager, clock }: StackSource, name: string, signal: AbortSignal) {
  const changed = new Trigger();
  const close = manager.subscribe(({ changes, restored }) => {
    const isAffected = changes.some(
      ({ kind, object }) => kind === 'stack' || stackOf(kind, object) === name,
    );
    if (restored || isAffected) changed.fire();
  });
  /** Resolves after the next change to the stack, or after `ms`. */
  const next = async (ms: number): Promise<void> => {
    let isQuiet = false;
    const timer = clock.setTimer(Math.min(ms, QUORUM_CHECK_MS), () => {
      isQuiet = true;
      changed.fire();
    });
    await changed.wait(signal).finally(() => timer.cancel());
    if (isQuiet) await manager.read(() => undefined, signal);
  };
  return { next, close };
}
