import {
  StandbyPromotion_Phase as Phase,
  type StandbyPromotion,
} from '../../../../../proto/gen/swarm/protection.ts';
import type { Key } from '../../../../controller/controller.ts';
import { keysFor } from '../../../../controller/controller.ts';
import { isDown } from '../../../../model/nodes/nodes.ts';
import { runningPromotion, standbyOf } from '../../../../model/volumes/copies/standby.ts';
import { hasReported, homeOf } from '../../../../model/volumes/copies/standby-home.ts';
import type { ReadTx } from '../../../../store/types.ts';
import { nodeDown } from '../../../node-calls.ts';
import { Session } from '../../../session.ts';
import type { StandbyComponents } from '../../../standby/components.ts';
import type { Verdict } from '../../controller.ts';
import { OperationController } from '../../controller.ts';
import { StandbySource } from './source.ts';
import { isReported, partsOf, updateParts } from './steps.ts';

/** A promotion is stored with each of its volumes. Its key is that of the first. */
export class VolumePromoter extends OperationController<StandbyPromotion> {
  constructor(components: StandbyComponents) {
    super(components, {
      name: 'volume-promotions',
      find: (tx, volume) => standbyOf(tx, volume)?.promotion,
      isActive: ({ phase }) => phase < Phase.COMPLETED,
      update: updateParts,
      initialKeys: (tx) =>
        [...tx.all('protection')].flatMap((one) => keysOf(runningPromotion(one))),
      keysOf(change, tx) {
        if (change.kind === 'claim')
          return keysOf(runningPromotion(tx.get('protection', change.object.volume)));
        if (change.kind !== 'protection') return [];
        const { promotion } = change.object.standby ?? {};
        const old = change.type === 'update' ? change.old.standby?.promotion : undefined;
        return old?.id === promotion?.id && old?.phase === promotion?.phase
          ? []
          : keysOf(promotion);
      },
      assess,
      open: (init) => new StandbySource(new Session(components, init)),
    });
  }
}

function keysOf(promotion: StandbyPromotion | undefined): Key[] {
  return keysFor('protection', promotion?.volumes.slice(0, 1) ?? []);
}

function assess(tx: ReadTx, promotion: StandbyPromotion): Verdict {
  const parts = partsOf(tx, promotion);
  const nodeId = promotion.copy?.nodeId ?? '';
  const isChecking = promotion.phase === Phase.CHECKING;
  if (!isChecking && parts.every((part) => isReported(tx, part))) return 'run';
  // A node that has yet to report may have a newer copy.
  if ([...tx.all('node')].some((node) => node.volumesUnreported && !isDown(node))) return 'wait';
  const homes = parts.map(({ volume }) => homeOf(tx, volume));
  const target = tx.get('node', nodeId);
  if (isDown(target)) {
    const canEnd = isChecking || !target || homes.every(({ state }) => state === 'healthy');
    return canEnd ? nodeDown(tx, nodeId) : 'wait';
  }
  if (!hasReported(tx, nodeId)) return 'wait';
  const isAwaited = homes.some(
    ({ state, claim }) => state === 'unknown' && !hasReported(tx, claim.nodeId),
  );
  return isChecking && isAwaited ? 'wait' : 'run';
}
