import type { Clock } from '../../../common/async/clock.ts';
import { conflict, type SwarmError } from '../../../common/base/errors.ts';
import { CLONE_REMEDY, clonedNode } from '../../../common/cluster/cloned-node.ts';
import type { Logger } from '../../../common/log/logger.ts';
import type { NetDriverApi } from '../../../netdriver/index.ts';
import { type EngineApi, sweepContainers } from '../../../worker/index.ts';
import { hostOf } from '../../machine/addresses.ts';
import type { NodeRecord } from '../node-files.ts';

/** Longer than a reboot of the original. */
export const TAKEOVER_AFTER_MS = 5 * 60_000;

export interface Clone {
  readonly nodeId: string;
  readonly record: NodeRecord;
  readonly isManager: boolean;
}

export interface CloneComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly engine: EngineApi;
  readonly netdriver: NetDriverApi;
  readonly takeover: TakeoverTimer;
  readonly findOriginal: () => Promise<string | undefined>;
  readonly save: (record: NodeRecord) => Promise<void>;
}

/** On a clone: removes its tasks and overlays, and throws SWM_CONFLICT. Call before every start. */
export async function refuseClone(components: CloneComponents, node: Clone): Promise<void> {
  const { clock, engine, netdriver, takeover, save } = components;
  const { cloneOf: known, ...record } = node.record;
  if (known) await netdriver.setPeers([], []);
  const original = await components.findOriginal();
  if (original || !known) takeover.reset();
  const cloneOf = original ?? known;
  if (!cloneOf) return;
  if (cloneOf !== known) await save({ ...record, cloneOf });
  const hasState =
    node.isManager || engine.volumes.stamps.inventory().some(({ stamp }) => stamp?.users.length);
  if (!original && takeover.isDue(clock.monotonic(), { hasState })) {
    takeover.reset();
    return save(record);
  }
  // Isolated first, or peers would take its withdrawals and its goodbye for the original's.
  await netdriver.setPeers([], []);
  await sweepContainers(components, new Set());
  await netdriver.leaveSwarm();
  throw cloneError({ ...node, record: { ...record, cloneOf } }, original !== undefined);
}

/** Why a clone does not start, and its remedies. */
function cloneError({ nodeId, record, isManager }: Clone, isOriginalUp: boolean): SwarmError {
  const { message } = clonedNode(nodeId, hostOf(record.advertiseAddr), record.cloneOf ?? '');
  const takeover = isManager
    ? 'If it was the only manager and is gone for good, run "swarmctl init --force-new-cluster" here instead.'
    : 'If it is gone for good, run only the join command, and this machine takes its place.';
  const sentences = [
    `${message}, so it runs no tasks.`,
    `To add it as a new node, ${CLONE_REMEDY} on a manager.`,
    ...(isOriginalUp ? [] : ['The original does not answer now.', takeover]),
  ];
  return conflict(sentences.join(' '));
}

/** Decides when a clone replaces an original that has stopped answering. */
export class TakeoverTimer {
  #silentSince: number | undefined;

  reset(): void {
    this.#silentSince = undefined;
  }

  /** Call after each failed probe. A Raft log or a volume is stale on a clone, so a user decides. */
  isDue(now: number, { hasState }: { readonly hasState: boolean }): boolean {
    this.#silentSince ??= now;
    return !hasState && now - this.#silentSince >= TAKEOVER_AFTER_MS;
  }
}
