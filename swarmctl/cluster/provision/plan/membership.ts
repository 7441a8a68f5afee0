import { createHash } from 'node:crypto';
import type { ClusterInfo, NodeObject } from '../../../../common/api/docker/objects.ts';
import type { Facts } from '../facts/facts.ts';
import { error, type Problem } from './problem.ts';

/**
 * A label of the cluster that lists the machines of its `cluster create`. It is stored atomically
 * with the cluster, so any client can tell an interrupted run from an unrelated cluster.
 */
export const FOUNDERS_LABEL = 'swarmctl.founders';

export interface Cluster {
  readonly info: ClusterInfo;
  readonly nodes: readonly NodeObject[];
}

export function foundersLabel(machines: readonly Facts[]): string {
  return machines.map(fingerprint).sort().join(',');
}

function fingerprint({ machineId, hostname }: Facts): string {
  return createHash('sha256').update(`${machineId} ${hostname}`).digest('base64url').slice(0, 8);
}

/** Of any cluster. */
export function isMember({ info, has }: Facts): boolean {
  return info ? info.Swarm.LocalNodeState !== 'inactive' : has.has('membership');
}

export function nodeOf(cluster: Cluster | undefined, { info }: Facts): NodeObject | undefined {
  return cluster?.nodes.find(({ ID }) => ID === info?.Swarm.NodeID);
}

/** A stopped or locked daemon does not report its node ID. */
export function isMachineOf(node: NodeObject, facts: Facts): boolean {
  const id = facts.info?.Swarm.NodeID;
  if (id) return id === node.ID;
  const hasAddress = facts.addresses.some(({ ip }) => ip === node.Status.Addr);
  return isMember(facts) && hasAddress && facts.hostname === nodeName(node);
}

/** Whether the machine still acts as a node that `cluster` no longer has. */
export function wasRemoved(facts: Facts, cluster: Cluster | undefined): boolean {
  // A daemon without a session knows only the addresses of its managers.
  const isOwn = ({ NodeID, Addr }: { NodeID: string; Addr: string }) =>
    cluster?.nodes.some((one) => (NodeID ? one.ID === NodeID : one.ManagerStatus?.Addr === Addr));
  return !nodeOf(cluster, facts) && Boolean(facts.info?.Swarm.RemoteManagers?.some(isOwn));
}

export function nodeName(node: NodeObject): string {
  return node.Description.Hostname ?? node.ID;
}

/** Whether `cluster create` for these machines continues or repeats the creation of `cluster`. */
export function isResumable(
  cluster: Cluster,
  machines: readonly Facts[],
  isIncomplete = false,
): boolean {
  const founders = cluster.info.Spec.Labels?.[FOUNDERS_LABEL]?.split(',') ?? [];
  const listed = new Set(machines.map(fingerprint));
  const listedNodes = new Set(machines.map((facts) => nodeOf(cluster, facts)));
  const belongs = (facts: Facts) => nodeOf(cluster, facts) || founders.includes(fingerprint(facts));
  const listsAllFounders = founders.length > 0 && founders.every((id) => listed.has(id));
  const listsAllNodes = cluster.nodes.every((node) => listedNodes.has(node));
  return machines.every(belongs) && (listsAllFounders || listsAllNodes || isIncomplete);
}

export function membershipProblems(facts: Facts, cluster: Cluster | undefined): Problem[] {
  const { name, info } = facts;
  if (!isMember(facts)) return [];
  if (!info) {
    const remedy = 'Run `systemctl start swarmd` there, and see `journalctl -u swarmd`.';
    return [error(name, 'member of a cluster, but swarmd does not respond', remedy)];
  }
  const { LocalNodeState: state, Error: reason, RemoteManagers: managers } = info.Swarm;
  if (state === 'locked') {
    return [error(name, 'locked manager of a cluster', 'Run `swarmctl swarm unlock` there.')];
  }
  if (state !== 'active') {
    const text = `member of a cluster, in state "${state}"${reason ? `: ${reason}` : ''}`;
    return [error(name, text, 'See `swarmctl info` there, and check that its managers are up.')];
  }
  if (nodeOf(cluster, facts)) return [];
  if (wasRemoved(facts, cluster)) {
    const remedy = `Run \`swarmctl cluster remove ${name}\`, which stops its tasks, and add it again.`;
    return [error(name, 'was removed from this cluster, but has not left it', remedy)];
  }
  const addresses = managers?.map(({ Addr }) => Addr).join(', ') ?? 'unknown';
  const remedy =
    'Omit the machine, or run `swarmctl leave` there, which stops its tasks. To extend that cluster, use `swarmctl cluster add` with its context, or with `-H ssh://MANAGER`.';
  return [error(name, `member of another cluster (managers: ${addresses})`, remedy)];
}

/** Undefined if the node is ready, and reachable if it is a manager. */
export function unreadyReason(node: NodeObject | undefined): string | undefined {
  if (!node) return 'not in the list of nodes';
  const { State, Message } = node.Status;
  if (State !== 'ready') return `the node's status is ${State}${Message ? `: ${Message}` : ''}`;
  const isReachable = node.ManagerStatus?.Reachability === 'reachable';
  return node.Spec.Role === 'manager' && !isReachable ? 'the manager is unreachable' : undefined;
}
