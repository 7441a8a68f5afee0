import type { Random } from '../../../common/base/random.ts';
import type { ControllerComponents } from '../../controller/controller.ts';
import { callNodes, requirePort } from '../node-calls.ts';
import type { StandbyCopier, StoredStandby } from './copier.ts';

export interface StandbyComponents extends ControllerComponents {
  readonly random: Random;
  readonly standbyCopier?: StandbyCopier | undefined;
}

/** What one job of the controller works with. */
export interface JobContext extends StandbyComponents {
  readonly signal: AbortSignal;
}

/** One attempt, with the stall timeout of a move. The controller decides about retries. */
export function callCopier<T>(
  { clock, signal, standbyCopier }: JobContext,
  call: (copier: StandbyCopier, signal: AbortSignal, progressed: () => void) => Promise<T>,
): Promise<T> {
  return callNodes(clock, { signal, attempts: 1 }, async (limit, progressed) =>
    call(requirePort(standbyCopier), limit, progressed),
  );
}

/** The node's complete standby copies, by volume. */
export async function listStandbys(
  context: JobContext,
  nodeId: string,
): Promise<Map<string, StoredStandby>> {
  const all = await callCopier(context, (copier, signal) => copier.list(nodeId, signal));
  return new Map(all.map((stored) => [stored.volume, stored]));
}
