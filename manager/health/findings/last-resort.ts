// Remedies that give up a node or its data. Most nodes that are down are only rebooting.

import type { Advice } from '../../../common/api/health/remedies.ts';
import { advise, alternatives, sentences } from '../../../common/remedies/advise.ts';
import { COMMANDS } from '../../../common/remedies/commands.ts';
import type { CommandRemedy } from '../../../common/remedies/remedy.ts';
import type { Node } from '../../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../../proto/gen/swarm/types.ts';
import { NODE_LOST_MS } from '../../model/thresholds.ts';
import type { DataObstacle, LastResort } from '../../model/volumes/obstacles.ts';

export const LATER: string = `Once it has been down for ${NODE_LOST_MS / 60_000} minutes, "swarmctl why" also shows how to go on without it.`;

/** Whether it is too early for a remedy that gives up `node`. A removed node is lost already. */
export function isHeldBack(
  node: Node | undefined,
  now: number,
  { action }: CommandRemedy,
): boolean {
  if (!node || node.status?.state === NodeState.READY || !COMMANDS[action].isDelayed) return false;
  return Math.abs(now - (node.status?.since?.getTime() ?? 0)) < NODE_LOST_MS;
}

/** The sentence that follows the harmless remedy for a node that is down. */
export function lastResort({ node, remedies }: LastResort, now: number, first = ''): Advice {
  const due = remedies.filter((remedy) => !isHeldBack(node, now, remedy));
  return due.length > 0
    ? advise`If it is gone for good, ${first}${alternatives(due)}.`
    : { advice: LATER };
}

export function obstacleAdvice(obstacle: DataObstacle, now: number): Advice {
  return sentences(obstacle.remedy, obstacle.lastResort && lastResort(obstacle.lastResort, now));
}
