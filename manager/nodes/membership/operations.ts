import { failedPrecondition } from '../../../common/base/errors.ts';
import type {
  Empty,
  RemoveNodeRequest,
  UpdateNodeRequest,
} from '../../../proto/gen/swarm/control.ts';
import type { BlacklistedCertificate, Cluster, Node } from '../../../proto/gen/swarm/objects.ts';
import type { NodeSpec } from '../../../proto/gen/swarm/specs.ts';
import { NodeRole, NodeState, TaskReason, TaskState } from '../../../proto/gen/swarm/types.ts';
import { validityOf } from '../../access/ca/pki/clock-skew.ts';
import { admitNode, refuseLosingEntry } from '../../admission/node.ts';
import { required } from '../../admission/required.ts';
import {
  type ControlContext,
  now,
  requireObject,
  updateObject,
  writeOnce,
} from '../../admission/write.ts';
import type { MemberStatus } from '../../consensus/types.ts';
import { changedStatus } from '../../model/task-status.ts';
import { hasEnded } from '../../model/tasks/tasks.ts';
import type { ReadTx } from '../../store/types.ts';
import { drainAfterUpdate } from '../maintenance/operations.ts';

/** How long a removed node stays refused after its certificate has ended. */
const BLACKLIST_GRACE_MS = 7 * 24 * 3_600_000;

/**
 * Replaces the spec of a node. A change of the desired role is carried out by the role manager.
 * Throws SWM_NOT_FOUND, SWM_OUT_OF_SEQUENCE, and SWM_FAILED_PRECONDITION for a demotion that would
 * leave the swarm without managers or without quorum, and for the promotion of a node whose release is
 * too old.
 */
export async function updateNode(
  context: ControlContext,
  request: UpdateNodeRequest,
): Promise<{ node: Node }> {
  const id = request.nodeId;
  const version = required(request, 'version').index;
  const spec = required(request, 'spec');
  await confirmDemotion(context, id, spec);
  const updated = await updateObject(context, 'node', { id, version }, (node, tx) => {
    admitNode(tx, spec, node);
    if (isDemotion(node, spec)) refuseDemotion(context, tx, node);
    refuseLosingEntry(tx, node, { ...node, spec });
    return { ...node, spec, drain: drainAfterUpdate(tx, node, spec) };
  });
  return { node: updated };
}

/**
 * Takes a node out of the swarm: its certificate counts no longer, its tasks are given up.
 * Throws SWM_NOT_FOUND, and SWM_FAILED_PRECONDITION for a manager, or without `force` for a node
 * that is ready.
 */
export async function removeNode(
  context: ControlContext,
  { nodeId: id, force }: RemoveNodeRequest,
): Promise<Empty> {
  const { clusterId } = context;
  await writeOnce(context, (tx) => {
    const node = requireObject(tx, 'node', id);
    const remove = `"swarmctl cluster remove ${id}"`;
    if (context.members.members().some(({ nodeId }) => nodeId === id)) {
      throw failedPrecondition(
        `node ${id} is a cluster manager and is a member of the raft cluster. It must be demoted to worker before removal`,
        `Run ${remove}, which also moves its tasks and volumes, or first "swarmctl node demote ${id}".`,
      );
    }
    if (!force && node.status?.state === NodeState.READY) {
      throw failedPrecondition(
        `node ${id} is not down and can't be removed`,
        `Run ${remove}, which also moves its tasks and volumes, or first "swarmctl leave" on that node.`,
      );
    }
    tx.update('cluster', blacklist(requireObject(tx, 'cluster', clusterId), node, now(context)));
    tx.remove('node', id);
    return id;
  });
  await orphanTasks(context, id);
  return {};
}

/** Once it is written down it is carried out sooner or later: what is known now must be known well. */
async function confirmDemotion(context: ControlContext, id: string, spec: NodeSpec): Promise<void> {
  const { store, members } = context;
  const isDemoted = store.view((tx) => {
    const node = requireObject(tx, 'node', id);
    if (!isDemotion(node, spec)) return false;
    refuseDemotion(context, tx, node);
    return true;
  });
  const member = members.members().find(({ nodeId }) => nodeId === id);
  if (isDemoted && member) await members.confirmRemoval(member.raftId);
}

function isDemotion(node: Node, spec: NodeSpec): boolean {
  return node.spec?.desiredRole === NodeRole.MANAGER && spec.desiredRole === NodeRole.WORKER;
}

function refuseDemotion(context: ControlContext, tx: ReadTx, node: Node): void {
  const managers = [...tx.all('node')].filter(({ spec }) => spec?.desiredRole === NodeRole.MANAGER);
  if (managers.length === 1)
    throw failedPrecondition('attempting to demote the last manager of the swarm');
  const members = context.members.members();
  const member = members.find(({ nodeId }) => nodeId === node.id);
  if (member && losesQuorum(members, member.raftId)) {
    throw failedPrecondition(
      "can't remove member from the raft: this would result in a loss of quorum",
    );
  }
}

/** Also drops the entries whose certificates nobody could use any more. */
function blacklist(cluster: Cluster, node: Node, at: Date): Cluster {
  const kept = Object.entries(cluster.blacklistedCertificates).filter(
    ([, { expiry }]) => !expiry || expiry > at,
  );
  const entry: BlacklistedCertificate = { expiry: blacklistedUntil(node) };
  return {
    ...cluster,
    blacklistedCertificates: { ...Object.fromEntries(kept), [node.id]: entry },
  };
}

// Without a certificate to look at, the entry stays for ever.
function blacklistedUntil({ certificate }: Node): Date | undefined {
  if (!certificate?.certificate.length) return undefined;
  return new Date(validityOf(certificate.certificate).notAfter + BLACKLIST_GRACE_MS);
}

async function orphanTasks(context: ControlContext, nodeId: string): Promise<void> {
  const { store } = context;
  const tasks = store.view((tx) => tx.find('task', { nodeId }));
  await store.batch(tasks, (tx, { id }) => {
    const task = tx.get('task', id);
    if (!task?.status || hasEnded(task)) return;
    const status = changedStatus(task.status, {
      state: TaskState.ORPHANED,
      reason: TaskReason.NODE_LOST,
      timestamp: now(context),
      message: 'orphaned: its node was removed from the swarm',
      err: '',
    });
    tx.update('task', { ...task, status });
  });
}

/**
 * True when the members that are left after `raftId` went away could not decide anything: fewer of
 * them are reachable than a majority of them. Learners have no vote.
 */
export function losesQuorum(members: readonly MemberStatus[], raftId: number): boolean {
  const removed = members.find((member) => member.raftId === raftId);
  if (!removed || removed.learner) return false;
  const voters = members.filter((member) => member !== removed && !member.learner);
  const reachable = voters.filter((member) => member.reachable || member.self).length;
  return reachable < Math.floor(voters.length / 2) + 1;
}
