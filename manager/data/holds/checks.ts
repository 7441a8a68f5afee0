// What all operations require of their nodes and volumes.

import { failedPrecondition, SwarmError } from '../../../common/base/errors.ts';
import { levelOf } from '../../../common/cluster/feature-level.ts';
import type { Node } from '../../../proto/gen/swarm/objects.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { isDown } from '../../model/nodes/nodes.ts';
import { isRunnable } from '../../model/tasks/tasks.ts';
import { slotOf } from '../../model/volumes/holds.ts';
import { requireNoTransfer } from '../../model/volumes/transfers.ts';
import { notFound } from '../../store/errors.ts';
import type { ReadTx } from '../../store/types.ts';
import type { Copy } from './holds.ts';
import { heldError, holdOf, tasksMounting } from './holds.ts';

/** The first feature level whose nodes can send and receive volumes. */
const TRANSFER_LEVEL = 2;

/** Throws unless the node exists, is not down and has the feature level for volume transfers. */
export function requireUp(tx: ReadTx, nodeId: string): Node {
  const node = tx.get('node', nodeId);
  if (!node) throw notFound('node', nodeId);
  const name = nodeName(tx, nodeId);
  if (isDown(node)) throw failedPrecondition(`node ${name} is down`);
  // Its feature level is unknown, so a move would not use its stamps.
  if (!node.description)
    throw failedPrecondition(`node ${name} has not registered yet`, 'Wait for the node.');
  const level = levelOf(node.description) ?? TRANSFER_LEVEL;
  if (level >= TRANSFER_LEVEL) return node;
  const message = `node ${name} has feature level ${level}, and volume transfers require level ${TRANSFER_LEVEL}`;
  throw failedPrecondition(message, 'Upgrade swarmd on that node.');
}

/** Throws SWM_CONFLICT while a copy is part of a move, a restore or a promotion, or has a leased hold. */
export function requireIdle(tx: ReadTx, copy: Copy): void {
  requireNoTransferOrHold(tx, copy);
  // A hold would stop the service, and then wait for a command that may be an open shell.
  const task = tasksMounting(tx, copy).find((one) => one.oneOff && isRunnable(one));
  if (!task) return;
  const job = slotOf(task).service;
  const hint = `Wait for its command, or run: swarmctl service rm ${job}`;
  throw new SwarmError(
    'SWM_CONFLICT',
    `volume ${copy.volume} is in use by the one-off job ${job}`,
    { hint },
  );
}

export function requireNoTransferOrHold(tx: ReadTx, copy: Copy): void {
  requireNoTransfer(tx, copy);
  const hold = holdOf(tx, copy);
  if (hold?.isLeased) throw heldError(tx, hold);
}
