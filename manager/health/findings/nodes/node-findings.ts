import type { DrainStep } from '../../../../common/api/cluster/maintenance.ts';
import type { Finding } from '../../../../common/api/health/findings.ts';
import { groupBy } from '../../../../common/base/group-by.ts';
import { plural } from '../../../../common/base/text.ts';
import { CLONE_REMEDY } from '../../../../common/cluster/cloned-node.ts';
import { spacedBinarySize } from '../../../../common/formats/units.ts';
import { CLUSTER_LIMITS } from '../../../../common/limits/cluster.ts';
import { advise, sentences } from '../../../../common/remedies/advise.ts';
import { command } from '../../../../common/remedies/commands.ts';
import type { Node } from '../../../../proto/gen/swarm/objects.ts';
import { NodeSpec_Availability as Availability } from '../../../../proto/gen/swarm/specs.ts';
import { NodeRole, NodeState, TaskState } from '../../../../proto/gen/swarm/types.ts';
import { isConntrackFull } from '../../../model/nodes/nodes.ts';
import { mayBeRunning, stateOf } from '../../../model/tasks/tasks.ts';
import { drainStatus } from '../../../nodes/maintenance/drain-steps.ts';
import type { NodeInfo } from '../../../workloads/scheduler/node-info.ts';
import { certificateFinding } from '../certificate-findings.ts';
import type { Condition, Examination } from '../condition.ts';
import type { Context } from '../context.ts';
import { listOf, nodeRef, timestamp } from '../describe.ts';
import { lastResort } from '../last-resort.ts';
import { entryNodeFinding } from '../routes/route-findings.ts';
import { diskFindings } from './disk-findings.ts';
import { unreachableManagerFinding } from './manager-findings.ts';
import { mtuFinding, overlayFinding } from './overlay-findings.ts';

/** The share of a node's CPUs or memory that is reserved when the node counts as full. */
const FULL_RATIO = 0.95;
const DRAIN_LINES = 5;

/** The node's own problems, without those of its tasks. */
export function diagnoseNode(context: Context, node: Node): Examination {
  const tasks = context.tx
    .find('task', { nodeId: node.id })
    .filter((task) => task.serviceId !== '' && mayBeRunning(task));
  const info = context.nodes.get(node.id);
  const findings = [
    certificateFinding(context, node) ?? [],
    stateFinding(node, context.now) ?? [],
    diskFindings(node),
    overlayFinding(context.tx, node) ?? [],
    mtuFinding(context.tx, node) ?? [],
    entryNodeFinding(context.tx, node) ?? [],
    cloneFinding(node) ?? [],
    unreachableManagerFinding(context, node) ?? [],
    availabilityFinding(context, node) ?? [],
    (info && fullFinding(info)) ?? [],
  ].flat();
  const state = NodeState[node.status?.state ?? NodeState.UNKNOWN];
  const availability = Availability[node.spec?.availability ?? Availability.ACTIVE];
  const running = tasks.filter((task) => stateOf(task) === TaskState.RUNNING).length;
  // Only the node reports on its tasks, so their states are stale while it is away.
  const load = node.status?.state === NodeState.READY ? `, ${plural(running, 'task')} running` : '';
  const status = `${state}, ${availability}${load}`.toLowerCase();
  return { object: nodeRef(node), status, findings };
}

function stateFinding(node: Node, now: number): Condition | undefined {
  const { state, message = '', addr, since } = node.status ?? {};
  const object = nodeRef(node);
  if (state === NodeState.READY) {
    if (!isConntrackFull(node)) return undefined;
    return {
      kind: 'conntrack-full',
      severity: 'error',
      object,
      summary: 'the conntrack table is full, so new connections are dropped',
      details: [],
      advice: 'Raise the sysctl net.netfilter.nf_conntrack_max on the host.',
    };
  }
  const base = { object, since: timestamp(since?.getTime()), details: [] };
  const reason = message ? `: ${message}` : '';
  const check = `Check that the host${addr ? ` ${addr}` : ''} is up and reaches a manager on 2377/tcp; "swarmctl info" there shows its error.`;
  if (state !== NodeState.DOWN) {
    const summary = `the node is not connected${reason}`;
    return { ...base, kind: 'node-disconnected', severity: 'warning', summary, advice: check };
  }
  const demote = node.managerStatus ? 'demote it and ' : '';
  return {
    ...base,
    kind: 'node-down',
    severity: 'error',
    summary: `the node is down${reason}`,
    ...sentences(
      check,
      lastResort({ node, remedies: [command('remove-node', object.name)] }, now, demote),
    ),
    // A drained worker is down for maintenance.
    isMuted: node.role === NodeRole.WORKER && node.spec?.availability === Availability.DRAIN,
  };
}

function cloneFinding(node: Node): Finding | undefined {
  const clones = node.description?.clones ?? [];
  if (clones.length === 0 || node.status?.state !== NodeState.READY) return undefined;
  const addresses = listOf(clones, (address) => address);
  return {
    kind: 'node-cloned',
    severity: 'warning',
    object: nodeRef(node),
    summary: `the node at ${node.status.addr} has a clone at ${addresses}, which is refused and runs no tasks`,
    details: [],
    advice: `On ${addresses}, ${CLONE_REMEDY}.`,
  };
}

function availabilityFinding({ tx }: Context, node: Node): Finding | undefined {
  const availability = node.spec?.availability ?? Availability.ACTIVE;
  if (availability === Availability.ACTIVE) return undefined;
  const drain = drainStatus(tx, node);
  if (drain.State === 'draining') return drainFinding(node, drain.Steps);
  const object = nodeRef(node);
  const advice = advise`To use it again: ${command('activate-node', object.name)}.`;
  const base = { severity: 'info', object, details: [], ...advice } as const;
  return drain.State === 'drained'
    ? { ...base, kind: 'node-drained', summary: 'the node is drained: it gets no tasks' }
    : { ...base, kind: 'node-paused', summary: 'the node is paused: it gets no new tasks' };
}

function drainFinding(node: Node, steps: readonly DrainStep[]): Finding {
  const blocked = steps.filter(({ State }) => State === 'blocked');
  const relevant = blocked.length > 0 ? blocked : steps;
  const groups = [...groupBy(relevant, ({ Message }) => Message)];
  const shown = groups.slice(0, DRAIN_LINES);
  const details = shown.map(
    ([message, group]) => `${listOf(group, ({ Name }) => Name)}: ${message}`,
  );
  if (groups.length > shown.length) details.push(`and ${groups.length - shown.length} more`);
  const hints = new Set(shown.flatMap(([, [step]]) => step?.Hint ?? []));
  const since = timestamp(node.drain?.startedAt?.getTime());
  const base = { object: nodeRef(node), since, details, advice: [...hints].join(' ') };
  return blocked.length > 0
    ? { ...base, kind: 'drain-blocked', severity: 'error', summary: 'the drain is blocked' }
    : { ...base, kind: 'node-draining', severity: 'info', summary: 'the node is draining' };
}

function fullFinding(info: NodeInfo): Finding | undefined {
  const { nanoCpus = 0, memoryBytes = 0 } = info.node.description?.resources ?? {};
  const { reserved } = info;
  const details: string[] = [];
  if (nanoCpus > 0 && reserved.nanoCpus >= FULL_RATIO * nanoCpus) {
    details.push(`${reserved.nanoCpus / 1e9} of ${nanoCpus / 1e9} CPUs are reserved`);
  }
  if (memoryBytes > 0 && reserved.memoryBytes >= FULL_RATIO * memoryBytes) {
    const [used, total] = [reserved.memoryBytes, memoryBytes].map(spacedBinarySize);
    details.push(`${used} of ${total} memory are reserved`);
  }
  const { max } = CLUSTER_LIMITS.nodeTasks;
  if (info.taskCount - info.countOf('') >= max) details.push(`it has the limit of ${max} tasks`);
  if (details.length === 0) return undefined;
  return {
    kind: 'node-full',
    severity: 'warning',
    object: nodeRef(info.node),
    summary: 'the node is full',
    details,
    advice: "Lower the services' reservations, scale them down, or add a node.",
  };
}
