import { sleep } from '../../../../../common/async/clock.ts';
import { errorMessage } from '../../../../../common/errors.ts';
import type { VolumeMove } from '../../../../../proto/gen/swarm/objects.ts';
import { callNodes, isRetryable, transfersOf } from '../../node-calls.ts';
import type { VolumeCopier } from './copier.ts';
import type { MoveRunnerComponents } from './runner.ts';
import { finishCleanup } from './steps.ts';

const RETRY_MS = 10_000;

/** Removes what a failed or cancelled move left on its target, unless that node is gone. */
export async function cleanUp(
  components: MoveRunnerComponents,
  move: VolumeMove,
  signal: AbortSignal,
): Promise<void> {
  const { store, volumeCopier } = components;
  if (store.view((tx) => tx.get('node', move.toNodeId))) {
    // A later leader that can reach the node does it.
    if (!volumeCopier) return;
    await discard({ ...components, volumeCopier }, move, signal);
  }
  await store.update((tx) => {
    const current = tx.get('move', move.id);
    if (current?.needsCleanup) finishCleanup(tx, current);
  });
}

async function discard(
  {
    store,
    clock,
    logger,
    volumeCopier,
  }: MoveRunnerComponents & { readonly volumeCopier: VolumeCopier },
  move: VolumeMove,
  signal: AbortSignal,
): Promise<void> {
  // No runner raises the epoch of a move that has ended, so this one fences them all.
  for (const transfer of transfersOf({ ...move, epoch: move.epoch + 1 })) {
    while (store.view((tx) => tx.get('node', move.toNodeId))) {
      try {
        await callNodes(clock, { signal }, (limit) => volumeCopier.discard(transfer, limit));
        break;
      } catch (error) {
        signal.throwIfAborted();
        const details = {
          volume: transfer.volume,
          nodeId: move.toNodeId,
          err: errorMessage(error),
        };
        logger.warn(details, 'failed to remove the partial copy of a volume');
        if (!isRetryable(error)) break;
        await sleep(clock, RETRY_MS, signal);
      }
    }
  }
}
