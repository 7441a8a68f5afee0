import { CLONE_REMEDY, clonedNode } from '../../../common/cloned-node.ts';
import { SwarmError } from '../../../common/errors.ts';
import { hostOf } from '../../machine/addresses.ts';
import type { NodeRecord } from '../node-files.ts';

/** Longer than a reboot of the original. */
export const TAKEOVER_AFTER_MS = 5 * 60_000;

export interface Clone {
  readonly nodeId: string;
  readonly record: NodeRecord;
  readonly isManager: boolean;
}

/** Why a clone does not start, and its remedies. */
export function cloneError(
  { nodeId, record, isManager }: Clone,
  isOriginalUp: boolean,
): SwarmError {
  const { message } = clonedNode(nodeId, hostOf(record.advertiseAddr), record.cloneOf ?? '');
  const takeover = isManager
    ? 'If it was the only manager and is gone for good, run "swarmctl init --force-new-cluster" here instead.'
    : 'If it is gone for good, run only the join command, and this machine takes its place.';
  const sentences = [
    `${message}, so it runs no tasks.`,
    `To add it as a new node, ${CLONE_REMEDY} on a manager.`,
    ...(isOriginalUp ? [] : ['The original does not answer now.', takeover]),
  ];
  return new SwarmError('SWM_CONFLICT', sentences.join(' '));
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
