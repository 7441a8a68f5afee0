import type { NodeObject } from '../../../../common/api/docker/objects.ts';
import { naturalCompare } from '../../../output/human.ts';
import { isMember, nodeName } from '../plan/membership.ts';
import { error, type Problem, warning } from '../plan/problem.ts';
import {
  accessProblem,
  hostOf,
  type Inspection,
  isUp,
  leaderLast,
  type MachineStatus,
  statusAt,
} from './hosts.ts';

export interface Teardown extends MachineStatus {
  readonly id: string;
  /** Undefined if the cluster cannot be read. */
  readonly node?: NodeObject;
}

export interface DestroyPlan {
  /** The machines to work on, with the leader last. */
  readonly machines: readonly Teardown[];
  /** Those that a later run must finish. */
  readonly unreachable: readonly Teardown[];
  /** Entries of the inventory whose machines are no longer the cluster's. */
  readonly obsoleteIds: readonly string[];
  readonly problems: readonly Problem[];
}

/**
 * `nodes` is undefined without a quorum, as after an interrupted run. The inventory then lists the
 * machines that are left: a run forgets each one when it is done with it.
 */
export function planDestroy(
  nodes: readonly NodeObject[] | undefined,
  inspection: Inspection,
): DestroyPlan {
  const ids = new Set([...(nodes ?? []).map(({ ID }) => ID), ...inspection.inventory.keys()]);
  const all = [...ids].map((id): Teardown => {
    const node = nodes?.find(({ ID }) => ID === id);
    return node ? { id, ...hostOf(node, inspection) } : { id, ...recorded(id, inspection) };
  });
  // A removed node's machine is ours only while it still acts as that node.
  const own = all.filter(({ node, state }) => node || !nodes || state === 'member');
  const rank = ({ node, facts }: Teardown) =>
    node ? leaderLast(node) : Number(facts?.info?.Swarm.ControlAvailable ?? 0);
  const machines = own
    .filter(({ facts }) => facts)
    .sort((a, b) => rank(a) - rank(b) || naturalCompare(a.name, b.name));
  const unreachable = own.filter(({ state }) => state === 'unreachable');
  const kept = new Set([...machines, ...unreachable].map(({ id }) => id));
  return {
    machines,
    unreachable,
    obsoleteIds: [...ids].filter((id) => !kept.has(id)),
    problems: own.flatMap(problemsOf),
  };
}

function recorded(id: string, inspection: Inspection): MachineStatus {
  const facts = inspection.inspected.find(({ info }) => info?.Swarm.NodeID === id);
  if (facts) return { state: 'member', name: facts.name, facts };
  const status = statusAt(inspection.inventory.get(id), inspection);
  const there = inspection.inspected.find(({ name }) => name === status.name);
  if (!there || !isMember(there) || there.info?.Swarm.NodeID) return status;
  const remedy = 'Start or unlock swarmd there, or run `swarmctl leave --force` there.';
  const failure = error(
    status.name,
    'its stopped or locked daemon does not tell its cluster',
    remedy,
  );
  return { ...status, state: 'unreachable', failure };
}

function problemsOf(machine: Teardown): Problem[] {
  const { node, state, name, facts, failure } = machine;
  if (facts) return [];
  if (failure) {
    const later = 'It keeps running its tasks until you run this command again.';
    return [warning(name, failure.text, `${failure.remedy} ${later}`)];
  }
  if (!node) return [];
  const [text, remedy] = accessProblem(machine);
  // No later run could find this node, once the managers are gone.
  if (isUp(node)) return [error(nodeName(node), text, remedy)];
  // An earlier run drained and forgot the nodes that it finished.
  if (state !== 'unknown' || node.Spec.Availability === 'drain') return [];
  return [warning(nodeName(node), `left out: it is down, and ${text}`, remedy)];
}
