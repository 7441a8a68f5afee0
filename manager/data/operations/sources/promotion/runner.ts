// Takes a promotion from its stored phase to its end. Every step can be repeated by the next leader.

import { isSwarmError } from '../../../../../common/errors.ts';
import { groupBy } from '../../../../../common/group-by.ts';
import {
  StandbyPromotion_Phase as Phase,
  type StandbyPromotion,
} from '../../../../../proto/gen/swarm/protection.ts';
import { nodeName } from '../../../../model/node-name.ts';
import { isDown } from '../../../../model/nodes.ts';
import { hasReported, homeOf } from '../../../../model/volumes/standby-home.ts';
import type { ReadTx, WriteTx } from '../../../../store/types.ts';
import { callCopier, type JobContext, listStandbys } from '../../../standby/components.ts';
import { errorText } from '../../../standby/status.ts';
import { isRetryable } from '../../node-calls.ts';
import { waitUntilReported, waitUntilStopped } from '../../waits.ts';
import {
  abandonPromotion,
  commitPromotion,
  completePromotion,
  isReported,
  partsOf,
  recheckPromotion,
  updateParts,
} from './steps.ts';

export type PromotionStep = 'check' | 'promote' | 'abandon';

/** Undefined while the promotion waits for a node, and once it has ended. */
export function promotionStep(tx: ReadTx, promotion: StandbyPromotion): PromotionStep | undefined {
  const parts = partsOf(tx, promotion);
  const [first] = parts;
  if (!first) return undefined;
  const isChecking = first.phase === Phase.CHECKING;
  if (!isChecking && parts.every((part) => isReported(tx, part))) return 'promote';
  // A node that has yet to report may have a newer copy.
  if ([...tx.all('node')].some((node) => node.volumesUnreported && !isDown(node))) return undefined;
  const homes = parts.map(({ volume }) => homeOf(tx, volume));
  const target = tx.get('node', first.toNodeId);
  if (isDown(target))
    return isChecking || !target || homes.every(({ state }) => state === 'healthy')
      ? 'abandon'
      : undefined;
  if (!hasReported(tx, first.toNodeId)) return undefined;
  if (!isChecking) return 'promote';
  const isAwaited = homes.some(
    ({ state, claim }) => state === 'unknown' && !hasReported(tx, claim.nodeId),
  );
  return isAwaited ? undefined : 'check';
}

/** Rejects if the step is to be retried. */
export async function advancePromotion(
  context: JobContext,
  promotion: StandbyPromotion,
  step: PromotionStep,
): Promise<void> {
  const { store, clock, signal } = context;
  const nodeId = promotion.copy?.nodeId ?? '';
  const abandon = (tx: WriteTx, error: string) =>
    abandonPromotion(tx, promotion, error, clock.now());
  if (step === 'abandon')
    return store.update((tx) => abandon(tx, `node ${nodeName(tx, nodeId)} is down`));
  try {
    if (step === 'promote') return await promote(context, promotion, nodeId);
    const stored = await listStandbys(context, nodeId);
    await store.update((tx) => commitPromotion(tx, promotion, stored));
  } catch (error) {
    signal.throwIfAborted();
    if (isSwarmError(error, 'SWM_NOT_LEADER', 'SWM_LEADER_LOST')) throw error;
    const text = errorText(error);
    await store.update((tx) => updateParts(tx, promotion, { error: text }));
    if (isRetryable(error)) throw error;
    if (step === 'check') return store.update((tx) => abandon(tx, text));
    const stored = await listStandbys(context, nodeId);
    // Once a part of the group is promoted, the rest must follow.
    if (!promotion.volumes.every((name) => stored.has(name))) throw error;
    await store.update((tx) => {
      const isSame = partsOf(tx, promotion).every(
        ({ volume, copy }) => stored.get(volume)?.snapshotId === copy?.snapshotId,
      );
      if (isSame) abandon(tx, text);
      else recheckPromotion(tx, promotion);
    });
  }
}

async function promote(
  context: JobContext,
  promotion: StandbyPromotion,
  nodeId: string,
): Promise<void> {
  const { store, clock, logger, signal } = context;
  const parts = store.view((tx) => partsOf(tx, promotion));
  const isDone = (tx: ReadTx) => parts.every((part) => isReported(tx, part));
  const kept = new Set(promotion.kept);
  // Groups that have just merged still have a snapshot each.
  for (const [snapshotId, shared] of groupBy(parts, ({ copy }) => copy?.snapshotId ?? '')) {
    if (store.view(isDone)) break;
    const volumes = shared.map(({ volume }) => volume);
    await waitUntilStopped(
      context,
      volumes.map((volume) => ({ volume, nodeId })),
      signal,
    );
    const generations = Object.fromEntries(shared.map((part) => [part.volume, part.generation]));
    const request = { nodeId, volumes, snapshotId, generations };
    const result = await callCopier(context, (copier, limit) => copier.promote(request, limit));
    for (const name of result.kept) kept.add(name);
    await store.update((tx) => updateParts(tx, promotion, { kept: [...kept] }));
  }
  await waitUntilReported(context, isDone, signal);
  await store.update((tx) => completePromotion(tx, promotion, clock.now()));
  logger.info({ volumes: promotion.volumes, nodeId }, 'promoted standby copies');
}
