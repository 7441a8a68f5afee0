import type { DrainStep } from '../../../../common/api/cluster/maintenance.ts';
import { errorMessage, isSwarmError } from '../../../../common/base/errors.ts';
import { newId } from '../../../../common/base/ids.ts';
import { splitOnce } from '../../../../common/base/text.ts';
import type { PreviewedMove } from '../../../../manager/index.ts';
import type { ApiComponents } from '../../components.ts';

/** Blocks the steps whose move the nodes would refuse: only they know their disk space and containers. */
export async function withNodeChecks(
  { checkMove, random }: Pick<ApiComponents, 'checkMove' | 'random'>,
  steps: readonly DrainStep[],
  moves: readonly PreviewedMove[],
  signal: AbortSignal,
): Promise<DrainStep[]> {
  const refusals = new Map<DrainStep, Partial<DrainStep>>();
  for (const { step, volumes, ...ends } of checkMove ? moves : []) {
    try {
      for (const volume of volumes)
        await checkMove?.({ ...ends, volume, id: newId(random), epoch: 1 }, signal);
    } catch (error) {
      signal.throwIfAborted();
      // A node's hint arrives as the second line of its message.
      const [cause, remedy] = splitOnce(errorMessage(error), '\n');
      const Hint =
        remedy ?? (isSwarmError(error) ? error.hint : undefined) ?? 'Fix the cause first.';
      const Message = `the move ${step.Message} would fail: ${cause}`;
      refusals.set(step, { State: 'blocked', Message, Hint });
    }
  }
  return steps.map((step) => ({ ...step, ...refusals.get(step) }));
}
