import { sleep } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import { type Pacing, TimeSlices } from '../../common/async/time-slices.ts';
import { errorMessage } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import type { Random } from '../../common/random.ts';
import type { Node, Service } from '../../proto/gen/swarm/objects.ts';
import { NodeSpec_Availability as Availability } from '../../proto/gen/swarm/specs.ts';
import { isJob } from '../model/modes.ts';
import { isDraining } from '../model/nodes.ts';
import { isRunnable, isRunning, isUnplaced, stateSince } from '../model/tasks.ts';
import { budgetLeft, isUpdating, monitorMs } from '../model/update-config.ts';
import { isActive } from '../model/volumes/moves.ts';
import { loadNodes } from '../orchestrator/placement.ts';
import type { NodeInfo } from '../scheduler/node-info.ts';
import { StoreLoop } from '../store/store-loop.ts';
import type { Commit, ReadTx, Store, WriteTx } from '../store/types.ts';
import { beginMove } from '../volumes/moves/operations.ts';
import { type RemainingVolume, remainingOn } from './remaining.ts';
import { moveOf, volumeTarget } from './volume-steps.ts';

export interface DrainerComponents extends Pacing {
  readonly store: Store;
  readonly random: Random;
  readonly logger: Logger;
}

const RETRY_MS = 1_000;
/** Nearly every commit may matter to a drain, so they are looked at in batches. */
const DEBOUNCE_MS = 200;

/**
 * The leader's loop over draining nodes. The orchestrator moves their tasks; this moves their volumes,
 * one at a time, and sets availability to DRAIN when only global tasks are left.
 */
export class Drainer implements Startable {
  readonly #components: DrainerComponents;
  readonly #loop: StoreLoop;
  /** Undefined until it is read from the store. */
  #draining: Set<string> | undefined;

  constructor(components: DrainerComponents) {
    this.#components = components;
    this.#loop = new StoreLoop(components, {
      act: (signal) => this.#act(signal),
      concerns: (commit) => this.#note(commit),
      retryMs: RETRY_MS,
      onFailure: (error) =>
        components.logger.warn({ err: errorMessage(error) }, 'failed to drain a node, retrying'),
    });
  }

  start(): Promise<void> {
    return this.#loop.start();
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  #note({ changes, restored }: Commit): boolean {
    if (restored) this.#draining = undefined;
    for (const change of changes) {
      if (change.kind !== 'node') continue;
      const { id } = change.object;
      if (change.type !== 'remove' && isDraining(change.object)) this.#draining?.add(id);
      else this.#draining?.delete(id);
    }
    return this.#draining?.size !== 0;
  }

  async #act(signal: AbortSignal): Promise<void> {
    const { store, clock, logger } = this.#components;
    this.#draining ??= store.view(
      (tx) => new Set([...tx.all('node')].filter(isDraining).map(({ id }) => id)),
    );
    const nodeIds = [...this.#draining];
    if (nodeIds.length === 0) return;
    for (const nodeId of nodeIds) {
      if (await store.update((tx) => finish(tx, nodeId))) logger.info({ nodeId }, 'node drained');
    }
    await this.#moveVolume(nodeIds);
    await sleep(clock, DEBOUNCE_MS, signal);
  }

  async #moveVolume(nodeIds: readonly string[]): Promise<void> {
    const { store, clock } = this.#components;
    const waiting = store.view((tx) => waitingVolumes(tx, nodeIds, clock.now()));
    const waits = waiting.map(({ waitMs }) => waitMs).filter((ms) => ms > 0 && ms < Infinity);
    if (waits.length > 0) this.#loop.fireIn(Math.min(...waits));
    if (!waiting.some(({ waitMs }) => waitMs === 0)) return;
    const slices = new TimeSlices(this.#components, 'drain: load nodes');
    const nodes = await slices.run(loadNodes((read) => store.view(read)));
    await store.update((tx) => {
      for (const { node, volume, waitMs } of waitingVolumes(tx, nodeIds, clock.now())) {
        if (waitMs === 0 && this.#begin(tx, node, volume, nodes)) return;
      }
    });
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

/** None while a volume is leaving any of the nodes. A move that failed is not repeated. */
function waitingVolumes(tx: ReadTx, nodeIds: readonly string[], now: number): WaitingVolume[] {
  const waiting: WaitingVolume[] = [];
  for (const node of nodeIds.map((id) => tx.get('node', id))) {
    if (!node?.drain?.moveVolumes) continue;
    for (const volume of remainingOn(tx, node, true).volumes) {
      const move = moveOf(tx, node, volume);
      if (move && isActive(move)) return [];
      if (!move) waiting.push({ node, volume, waitMs: budgetWaitMs(tx, volume, now) });
    }
  }
  return waiting;
}

/** How long until the service's budget allows one more stopped task. Infinity if time will not tell. */
function budgetWaitMs(tx: ReadTx, { service, task }: RemainingVolume, now: number): number {
  if (!task || isJob(service)) return 0;
  if (isUpdating(service)) return Infinity;
  const waits = otherSlotWaits(tx, service, task.slot, now);
  return budgetLeft(service, waits.length) > 0 ? 0 : waits.reduce((a, b) => Math.min(a, b));
}

/** For each disrupted slot, how long it stays so. */
function otherSlotWaits(tx: ReadTx, service: Service, slot: number, now: number): number[] {
  return tx
    .find('task', { serviceId: service.id })
    .filter((task) => task.slot !== slot && isRunnable(task) && !isUnplaced(task))
    .map((task) => (isRunning(task) ? stateSince(task) + monitorMs(service) - now : Infinity))
    .filter((ms) => ms > 0);
}
