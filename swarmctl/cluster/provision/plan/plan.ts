import type { DataPathSpec } from '../../../../common/api/cluster/data-path.ts';
import type { NodeObject } from '../../../../common/api/docker/objects.ts';
import { plural } from '../../../../common/base/text.ts';
import { VERSION } from '../../../../common/base/version.ts';
import type { Facts } from '../facts/facts.ts';
import { DATA_PATH_PORT } from '../facts/probes.ts';
import { clockProblems, clusterVersionProblems, identityProblems } from './group-checks.ts';
import { installedVersion, machineProblems } from './machine-checks.ts';
import { type Cluster, isMember, membershipProblems, nodeOf } from './membership.ts';
import { error, type Problem, warning } from './problem.ts';

const DEFAULT_MANAGERS = 3;

export type Role = 'manager' | 'worker';
/** `grant` adds the login user to the group of the API socket. */
export type Step = 'install' | 'start' | 'grant' | 'init' | 'join';

export interface PlanOptions {
  /** In the whole cluster. */
  readonly managers?: number;
  /** Of all new nodes. */
  readonly role?: Role;
  readonly dataPathPort?: number;
  /** Undefined encrypts a new cluster on public addresses, if that is possible. */
  readonly dataPathEncryption?: DataPathSpec['Encryption'];
  readonly defaultAddrPool?: readonly string[];
}

export interface Survey {
  readonly machines: readonly Facts[];
  /** Members that are not listed, and only take part in checks. */
  readonly peers: readonly Facts[];
  /** Undefined if it has to be created. */
  readonly cluster: Cluster | undefined;
}

export interface NodePlan {
  readonly facts: Facts;
  readonly role: Role;
  readonly steps: readonly Step[];
}

export interface Plan {
  readonly nodes: readonly NodePlan[];
  readonly dataPathPort: number;
  readonly problems: readonly Problem[];
}

/** Derives the remaining steps from the machines' state alone, so an interrupted run needs no journal. */
export function planCluster({ machines, peers, cluster }: Survey, options: PlanOptions): Plan {
  const existing = cluster?.nodes ?? [];
  const joining = machines.filter((facts) => !isMember(facts));
  const newManagers = joining.slice(0, managersToAdd(existing, joining.length, options));
  const nodes = machines.map((facts): NodePlan => {
    const node = nodeOf(cluster, facts);
    const role = (node ? isManager(node) : newManagers.includes(facts)) ? 'manager' : 'worker';
    const grant: Step[] = role === 'manager' && needsGrant(facts) ? ['grant'] : [];
    const enter = !cluster && facts === joining[0] ? 'init' : 'join';
    return { facts, role, steps: isMember(facts) ? grant : [...setUp(facts), ...grant, enter] };
  });
  const dataPathPort = cluster?.info.DataPathPort || options.dataPathPort || DATA_PATH_PORT;
  const managers = existing.filter(isManager).length + newManagers.length;
  const problems = [
    ...machines.flatMap((facts) => [
      ...machineProblems(facts, dataPathPort),
      ...membershipProblems(facts, cluster),
    ]),
    ...identityProblems(machines, cluster),
    ...clockProblems([...machines, ...peers]),
    ...(cluster ? clusterVersionProblems(cluster, joining.length > 0) : []),
    ...(cluster ? conflictingOptions(cluster, nodes, managers, options) : []),
    ...quorumProblems(managers, existing.length + joining.length, options),
  ];
  return { nodes, dataPathPort, problems };
}

export function isManager(node: NodeObject): boolean {
  return node.Spec.Role === 'manager';
}

export function needsGrant({ user, groups }: Facts): boolean {
  return user !== 'root' && !groups.includes('swarm');
}

function managersToAdd(
  nodes: readonly NodeObject[],
  joining: number,
  options: PlanOptions,
): number {
  if (options.role) return options.role === 'manager' ? joining : 0;
  const present = nodes.filter(isManager).length;
  if (options.managers) return Math.max(options.managers - present, 0);
  // A larger cluster keeps the count that its admin chose, rounded up to an odd one.
  const wanted = nodes.length < DEFAULT_MANAGERS ? DEFAULT_MANAGERS : present + 1;
  const possible = Math.min(wanted, present + joining);
  return Math.max((possible % 2 ? possible : possible - 1) - present, 0);
}

function setUp(facts: Facts): Step[] {
  const isPartial = facts.package && !(facts.package.isConfigured && facts.has.has('buildah'));
  if (installedVersion(facts) !== VERSION || isPartial) return ['install'];
  return facts.info ? [] : ['start'];
}

function* conflictingOptions(
  { info }: Cluster,
  nodes: readonly NodePlan[],
  managers: number,
  options: PlanOptions,
): Iterable<Problem> {
  const roles = 'Members keep their role: use `swarmctl node promote` or `swarmctl node demote`.';
  if (options.managers && options.managers !== managers) {
    const text = `the cluster would have ${plural(managers, 'manager')}, not ${options.managers}`;
    yield error('', text, roles);
  }
  for (const { facts, role } of nodes) {
    if (options.role && options.role !== role) yield error(facts.name, `already a ${role}`, roles);
  }
  const encryption = info.Spec.DataPath?.Encryption ?? 'none';
  if (options.dataPathEncryption && options.dataPathEncryption !== encryption) {
    const remedy = `Omit the flag. To change the setting, run \`swarmctl swarm update --data-path-encryption ${options.dataPathEncryption}\` on a manager.`;
    yield error('', `the cluster exists with --data-path-encryption ${encryption}`, remedy);
  }
  const fixed = [
    ['--data-path-port', options.dataPathPort, info.DataPathPort],
    ['--default-addr-pool', options.defaultAddrPool?.join(), info.DefaultAddrPool?.join()],
  ];
  for (const [flag, wanted, actual] of fixed) {
    if (!wanted || wanted === actual) continue;
    yield error(
      '',
      `the cluster exists with ${flag} ${actual}`,
      'It cannot change: omit the flag.',
    );
  }
}

function quorumProblems(managers: number, nodes: number, options: PlanOptions): Problem[] {
  const remedy = 'Use 3 or 5 managers: see `swarmctl node promote`.';
  if (managers > 0 && managers % 2 === 0) {
    const text = `${managers} managers tolerate no more failures than ${managers - 1}`;
    return [warning('', text, remedy)];
  }
  if (managers !== 1 || nodes < DEFAULT_MANAGERS || options.managers) return [];
  return [warning('', 'the only manager is a single point of failure', remedy)];
}
