import { setTimeout as delay } from 'node:timers/promises';
import type { StackObject, StackState } from '../../../common/api/stacks/stack.ts';
import { CliError } from '../../base/cli-error.ts';
import { isNotFound } from '../../client/client.ts';
import { Reconnect } from '../../client/poll.ts';
import { type Context, describeError } from '../../output/context.ts';
import { jsonLines } from '../../output/json-lines.ts';
import { CANARY_POLL_MS } from '../../service/progress/canary-watch.ts';
import { stackPath } from '../api.ts';

const UNDER_WAY: readonly StackState[] = ['deploying', 'rolling-back'];

export const isUnderWay = ({ State }: StackObject): boolean => UNDER_WAY.includes(State);

/** Yields a stack's status from `revision` on, reconnecting until the caller stops or the stack is removed. */
export async function* watchStack(
  context: Context,
  name: string,
  revision: number,
): AsyncGenerator<StackObject, never> {
  const reconnect = new Reconnect();
  const removed = new CliError(`stack ${name} was removed while it was being deployed`);
  for (;;) {
    let failure: unknown = new CliError('the daemon ended the stream');
    try {
      const answer = await context.api.stream('GET', stackPath(name), { query: { watch: 1 } });
      for await (const stack of jsonLines<StackObject>(answer)) {
        if (stack.State === 'removing') throw removed;
        // A manager that has just restarted may lag behind.
        if (stack.Revision < revision) continue;
        reconnect.reset();
        yield stack;
        // A canary's figures change without a change of the stack, so it is polled.
        if (stack.Services.some(({ CanaryID }) => CanaryID)) {
          await delay(CANARY_POLL_MS);
          break;
        }
      }
    } catch (error) {
      if (error === removed || isNotFound(error)) throw removed;
      failure = error;
    }
    await reconnect.after(failure).catch((error: unknown) => {
      throw new CliError(
        `lost track of stack ${name}: ${describeError(error)}\n` +
          `The managers continue the deploy; "swarmctl stack ls" shows its state.`,
      );
    });
  }
}
