import type { NodeObject } from '../../../../common/api/docker/objects.ts';
import { VERSION } from '../../../../common/base/version.ts';
import { binarySize } from '../../../../common/formats/units.ts';
import { naturalCompare } from '../../../output/human.ts';
import type { Facts } from '../facts/facts.ts';
import { nodeName, unreadyReason } from '../plan/membership.ts';
import { isManager } from '../plan/plan.ts';
import { error, type Problem, warning } from '../plan/problem.ts';

/** The package, its new dependencies, and dpkg's second copy of each file. */
const REQUIRED_DISK = 512 * 2 ** 20;

export interface Member {
  readonly node: NodeObject;
  /** Undefined if its machine is unknown or unreachable. */
  readonly facts: Facts | undefined;
  /** Why its machine could not be inspected. */
  readonly failure?: Problem | undefined;
  readonly isSkipped: boolean;
}

/** `resume`: the package is installed, but its daemon does not serve yet. */
export type Action = 'upgrade' | 'resume' | 'skip' | 'none';

export const versionOf = (node: NodeObject) => node.Description.Engine.EngineVersion ?? '';

export function actionOf({ node, facts, isSkipped }: Member): Action {
  if (isSkipped) return 'skip';
  const isCurrent = versionOf(node) === VERSION;
  if (!facts?.package) return isCurrent ? 'none' : 'upgrade';
  if (facts.package.version !== VERSION || !facts.package.isConfigured) return 'upgrade';
  const { NodeVersion, LocalNodeState } = facts.info?.Swarm ?? {};
  return isCurrent && NodeVersion === VERSION && LocalNodeState === 'active' ? 'none' : 'resume';
}

export const isPending = (member: Member) => ['upgrade', 'resume'].includes(actionOf(member));

/** A node that an earlier run left unhealthy, then followers, the leader, and workers. */
export function upgradeOrder(a: Member, b: Member): number {
  return rank(a) - rank(b) || naturalCompare(nodeName(a.node), nodeName(b.node));
}

function rank(member: Member): number {
  if (needsRepair(member)) return 0;
  if (!isManager(member.node)) return 3;
  return member.node.ManagerStatus?.Leader ? 2 : 1;
}

export function needsRepair(member: Member): boolean {
  const { facts } = member;
  const isActive = facts?.info?.Swarm.LocalNodeState === 'active';
  return isPending(member) && facts?.package?.version === VERSION && !isActive;
}

/** One or two managers cannot keep a quorum through any restart, so only more of them count. */
export function quorumRisk(nodes: readonly NodeObject[], restarting: string): string | undefined {
  const managers = nodes.filter(({ ManagerStatus }) => ManagerStatus);
  const up = managers.filter(({ ManagerStatus }) => ManagerStatus?.Reachability === 'reachable');
  if (managers.length < 3 || !up.some(({ ID }) => ID === restarting)) return undefined;
  if (up.length - 1 > managers.length / 2) return undefined;
  return `a restart would lose the quorum: only ${up.length} of ${managers.length} managers are reachable`;
}

export function* upgradeProblems(members: readonly Member[]): Iterable<Problem> {
  const nodes = members.map(({ node }) => node);
  // A repair may restore the quorum's margin. The rollout checks again before each node.
  const checksQuorum = !members.some(needsRepair);
  for (const member of members) {
    const problem = releaseProblem(member) ?? (member.isSkipped ? undefined : nodeProblem(member));
    if (problem) yield problem;
    const risk = checksQuorum && isPending(member) && quorumRisk(nodes, member.node.ID);
    const remedy = 'Bring the other managers back, or demote those that are gone for good.';
    if (risk) yield error(nodeName(member.node), risk, remedy);
  }
  const managers = members.filter(({ node }) => isManager(node));
  if (managers.length < 3 && managers.some(isPending)) {
    const text = 'with fewer than 3 managers, the cluster accepts no changes while one restarts';
    yield warning('', text, 'Tasks and published ports keep working.');
  }
}

export function earlyBuildProblem(name: string): Problem {
  const text = 'the early build of 0.1.0 cannot be upgraded node by node';
  return error(name, text, 'Upgrade all nodes together, as docs/guides/upgrade.md describes.');
}

/** These concern skipped nodes too. */
function releaseProblem({ node, facts }: Member): Problem | undefined {
  const versions = [versionOf(node), facts?.package?.version ?? ''];
  const newer = versions.find((version) => naturalCompare(version, VERSION) > 0);
  if (newer) {
    const text = `swarm-ts ${newer} is newer than this client (${VERSION})`;
    return error(
      nodeName(node),
      text,
      `This command does not downgrade. Use the client of ${newer}.`,
    );
  }
  const isEarly = versionOf(node) === '0.1.0' && node.Description.Engine.FeatureLevel === 0;
  return isEarly ? earlyBuildProblem(nodeName(node)) : undefined;
}

function nodeProblem(member: Member): Problem | undefined {
  const { node, facts, failure } = member;
  const problem = (text: string, remedy: string) =>
    error(nodeName(node), text, `${remedy} To leave a node out, use --skip NODE.`);
  if (!needsRepair(member)) {
    const state = facts ? facts.info?.Swarm.LocalNodeState : 'active';
    if (state === 'locked')
      return problem('the manager is locked', 'Run `swarmctl swarm unlock` there.');
    const reason = state ? unreadyReason(node) : 'swarmd does not respond';
    if (reason) return problem(reason, 'Bring it back first: see `journalctl -u swarmd` there.');
  }
  if (!isPending(member)) return undefined;
  if (failure) return problem(`${failure.machine}: ${failure.text}`, failure.remedy);
  if (!facts) {
    const remedy = 'List the machines: `swarmctl cluster upgrade [USER@]HOST...`.';
    return problem('no SSH destination is known', remedy);
  }
  if (!facts.package || !facts.has.has('systemd')) {
    const text = 'swarmd does not run from the Debian package under systemd';
    return problem(text, 'Upgrade it the way it was installed.');
  }
  const disk = facts.disks.find(({ freeBytes }) => freeBytes < REQUIRED_DISK);
  if (!disk || actionOf(member) === 'resume') return undefined;
  const text = `only ${binarySize(disk.freeBytes, 3)} of disk space is free in ${disk.path}`;
  return problem(text, `The upgrade needs ${binarySize(REQUIRED_DISK, 3)}.`);
}
