import { isDeepStrictEqual } from 'node:util';
import { SwarmError } from '../../../../common/base/errors.ts';
import type { Node, Task } from '../../../../proto/gen/swarm/objects.ts';
import {
  type NodeDescription,
  NodeState,
  type NodeStatus,
  TaskReason,
  TaskState,
} from '../../../../proto/gen/swarm/types.ts';
import { changedStatus } from '../../../model/task-status.ts';
import { mayBeRunning } from '../../../model/tasks/tasks.ts';
import type { ReadTx, Store, WriteTx } from '../../../store/types.ts';
import { checkGossipIdentity } from './gossip-identity.ts';
import { needsFullReport } from './volume-reports.ts';

/** The writes of the dispatcher to nodes, and to the tasks of nodes that do not come back. */

export function nodeOf(tx: ReadTx, nodeId: string): Node {
  const node = tx.get('node', nodeId);
  if (!node) throw new SwarmError('SWM_NOT_FOUND', `node ${nodeId} not registered`);
  return node;
}

export interface Registration {
  readonly description: NodeDescription | undefined;
  readonly volumesDigest?: string | undefined;
  readonly addr: string;
  readonly now: Date;
  /** The node of this manager. */
  readonly leaderId: string;
}

/** Throws when the node is not there, or describes itself with what is not its own. */
export function registerNode(tx: WriteTx, nodeId: string, registration: Registration): void {
  const node = nodeOf(tx, nodeId);
  const { leaderId, description: reported } = registration;
  if (reported) checkGossipIdentity(tx, node, reported, leaderId);
  const isNew = reported !== undefined && !isDeepStrictEqual(reported, node.description);
  const status = nextStatus(node, NodeState.READY, '', registration.now, registration.addr);
  const volumesUnreported = needsFullReport(tx, nodeId, registration.volumesDigest) || undefined;
  const isSame =
    volumesUnreported === node.volumesUnreported && isDeepStrictEqual(status, node.status);
  if (!isNew && isSame) return;
  tx.update('node', {
    ...node,
    description: isNew ? reported : node.description,
    status,
    volumesUnreported,
    predatesRestore: volumesUnreported && node.predatesRestore,
  });
  // Not for every registration with a new leader: it scans all nodes.
  if (isNew) takeDataPath(tx, nodeId, reported);
}

/**
 * Nodes encrypt what they send to an address for the one node that is there. Another one that had the address
 * before is gone, or will register anew.
 */
function takeDataPath(tx: WriteTx, nodeId: string, owner: NodeDescription): void {
  if (!canEncrypt(owner)) return;
  const none = Buffer.alloc(0);
  for (const other of [...tx.all('node')]) {
    const { id, description } = other;
    if (id === nodeId || description?.dataPathAddr !== owner.dataPathAddr) continue;
    if (!canEncrypt(description)) continue;
    const silenced = { ...description, espNonce: none, wireguardKey: none };
    tx.update('node', { ...other, description: silenced });
  }
}

function canEncrypt({ espNonce, wireguardKey }: NodeDescription): boolean {
  return espNonce.length > 0 || wireguardKey.length > 0;
}

/** Changes a node's state, unless it is gone. */
export function setNodeState(
  tx: WriteTx,
  nodeId: string,
  state: NodeState,
  message: string,
  now: Date,
): void {
  const node = tx.get('node', nodeId);
  if (!node || (node.status?.state === state && node.status.message === message)) return;
  tx.update('node', { ...node, status: nextStatus(node, state, message, now) });
}

function nextStatus(
  node: Node,
  state: NodeState,
  message: string,
  now: Date,
  addr = node.status?.addr ?? '',
): NodeStatus {
  const since = node.status?.state === state ? (node.status.since ?? now) : now;
  return { state, message, addr, since };
}

/** A node that leaves disconnects the containers that people started: their addresses are free. */
export async function orphanAttachments(store: Store, nodeId: string, now: Date): Promise<void> {
  const isAttachment = ({ spec }: Task) => spec?.runtime?.$case === 'attachment';
  const attachments = store.view((tx) => tx.find('task', { nodeId })).filter(isAttachment);
  await orphan(store, attachments, now, 'its node left the swarm');
}

/** Gives up the tasks of a node: their containers may still run, but nobody counts on them. */
export async function orphanTasks(store: Store, nodeId: string, now: Date): Promise<void> {
  const tasks = store.view((tx) => tx.find('task', { nodeId }));
  await orphan(store, tasks, now, 'its node has been down for a day');
}

async function orphan(
  store: Store,
  tasks: readonly Task[],
  now: Date,
  reason: string,
): Promise<void> {
  await store.batch(tasks, (tx, { id }) => {
    const task = tx.get('task', id);
    if (!task || !mayBeRunning(task)) return;
    // The node may have registered since the tasks were listed.
    if (tx.get('node', task.nodeId)?.status?.state === NodeState.READY) return;
    const status = changedStatus(task.status, {
      state: TaskState.ORPHANED,
      reason: TaskReason.NODE_LOST,
      timestamp: now,
      message: `orphaned: ${reason}`,
      err: '',
      appliedBy: '',
    });
    tx.update('task', { ...task, status });
  });
}
