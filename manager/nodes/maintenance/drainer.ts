import type { Random } from '../../../common/base/random.ts';
import type { Node, Service } from '../../../proto/gen/swarm/objects.ts';
import { NodeSpec_Availability as Availability } from '../../../proto/gen/swarm/specs.ts';
import {
  type Attempt,
  type Controller,
  type ControllerComponents,
  type Key,
  keysFor,
} from '../../controller/controller.ts';
import { beginMove } from '../../data/operations/sources/move/operations.ts';
import { isDraining } from '../../model/nodes/nodes.ts';
import { isUpdating } from '../../model/releases/facts.ts';
import { stableVersionOf } from '../../model/services/canary.ts';
import { budgetLeft, monitorMs } from '../../model/services/update-config.ts';
import { isJob } from '../../model/specs/modes.ts';
import { isRunnable, isRunning, isUnplaced, stateSince } from '../../model/tasks/tasks.ts';
import { isActive } from '../../model/volumes/moves.ts';
import type { ReadTx, StoreChange, WriteTx } from '../../store/types.ts';
import { loadNodes } from '../../workloads/orchestrator/placement.ts';
import type { NodeInfo } from '../../workloads/scheduler/node-info.ts';
import { type RemainingVolume, remainingOn } from './remaining.ts';
import { moveOf, volumeTarget } from './volume-steps.ts';

export interface DrainerComponents extends ControllerComponents {
  readonly random: Random;
}

/**
 * Finishes drains. The orchestrator moves a node's tasks; this moves its volumes,
 * one at a time, and sets availability to DRAIN when only global tasks are left.
 */
export class Drainer implements Controller {
  readonly name = 'drain';
  /** Nearly every commit may matter to a drain. */
  readonly throttleMs = 200;
  /** Nodes take turns to move a volume, so planning for several at once would be wasted. */
  readonly isSerial = true;
  readonly #components: DrainerComponents;
  readonly #draining = new Set<string>();

  constructor(components: DrainerComponents) {
    this.#components = components;
  }

  initialKeys(tx: ReadTx): Key[] {
    this.#draining.clear();
    for (const node of tx.all('node')) if (isDraining(node)) this.#draining.add(node.id);
    return keysFor('node', this.#draining);
  }

  keysOf({ kind, type, object }: StoreChange): Key[] {
    if (kind === 'node' && type !== 'remove' && isDraining(object)) this.#draining.add(object.id);
    else if (kind === 'node') this.#draining.delete(object.id);
    return keysFor('node', this.#draining);
  }

  async reconcile({ id: nodeId }: Key, { wakeIn, slices }: Attempt): Promise<void> {
    const { store, logger } = this.#components;
    if (await store.update((tx) => finish(tx, nodeId))) logger.info({ nodeId }, 'node drained');
    const waiting = store.view((tx) => this.#waitingVolumes(tx, nodeId));
    for (const { waitMs } of waiting) if (waitMs > 0) wakeIn(waitMs);
    if (!waiting.some(({ waitMs }) => waitMs === 0)) return;
    const nodes = await slices.run(loadNodes((read) => store.view(read)));
    await store.update((tx) => {
      for (const { node, volume, waitMs } of this.#waitingVolumes(tx, nodeId)) {
        if (waitMs === 0 && this.#begin(tx, node, volume, nodes)) return;
      }
    });
  }

  /** None while a volume is leaving any draining node. A move that failed is not repeated. */
  #waitingVolumes(tx: ReadTx, nodeId: string): WaitingVolume[] {
    const node = tx.get('node', nodeId);
    if (!node?.drain?.moveVolumes || [...this.#draining].some((id) => isMovingVolume(tx, id)))
      return [];
    const now = this.#components.clock.now();
    return remainingOn(tx, node, true)
      .volumes.filter((volume) => !moveOf(tx, node, volume))
      .map((volume) => ({ node, volume, waitMs: budgetWaitMs(tx, volume, now) }));
  }

  #begin(tx: WriteTx, node: Node, volume: RemainingVolume, nodes: readonly NodeInfo[]): boolean {
    const target = volumeTarget(tx, volume, nodes);
    if (!node.drain || !('nodeId' in target)) return false;
    const request = { volume: volume.claim.volume, fromNodeId: node.id, toNodeId: target.nodeId };
    const { id } = beginMove(tx, this.#components.random, request);
    const volumeMoveIds = [...node.drain.volumeMoveIds, id];
    tx.update('node', { ...node, drain: { ...node.drain, volumeMoveIds } });
    return true;
  }
}

function finish(tx: WriteTx, nodeId: string): boolean {
  const node = tx.get('node', nodeId);
  if (!node?.drain || !node.spec) return false;
  const { tasks, volumes } = remainingOn(tx, node, node.drain.moveVolumes);
  if (tasks.length > 0 || volumes.length > 0) return false;
  const spec = { ...node.spec, availability: Availability.DRAIN };
  tx.update('node', { ...node, spec, drain: undefined });
  return true;
}

interface WaitingVolume {
  readonly node: Node;
  readonly volume: RemainingVolume;
  readonly waitMs: number;
}

function isMovingVolume(tx: ReadTx, nodeId: string): boolean {
  if (!tx.get('node', nodeId)?.drain?.moveVolumes) return false;
  return tx.find('move', { nodeId }).some((move) => move.fromNodeId === nodeId && isActive(move));
}

/** How long until the service's budget allows one more stopped task. Infinity if time will not tell. */
function budgetWaitMs(tx: ReadTx, { service, task }: RemainingVolume, now: number): number {
  if (!task || isJob(service)) return 0;
  if (isUpdating(stableVersionOf(service))) return Infinity;
  const waits = otherSlotWaits(tx, service, task.slot, now);
  return budgetLeft(service, waits.length) > 0 ? 0 : waits.reduce((a, b) => Math.min(a, b));
}

/** For each disrupted slot, how long it stays so. A start far in the future is from a wrong clock. */
function otherSlotWaits(tx: ReadTx, service: Service, slot: number, now: number): number[] {
  return tx
    .find('task', { serviceId: service.id })
    .filter((task) => task.slot !== slot && isRunnable(task) && !isUnplaced(task))
    .map((task) =>
      isRunning(task) ? monitorMs(service) - Math.abs(now - stateSince(task)) : Infinity,
    )
    .filter((ms) => ms > 0);
}
