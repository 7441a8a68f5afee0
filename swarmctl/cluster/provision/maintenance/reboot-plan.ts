import type { DrainStep } from '../../../../common/api/cluster/maintenance.ts';
import type { VolumeCopyObject } from '../../../../common/api/data/cluster-volumes.ts';
import type {
  NodeObject,
  ServiceObject,
  TaskObject,
} from '../../../../common/api/docker/objects.ts';
import { groupBy } from '../../../../common/base/group-by.ts';
import { truncatedList } from '../../../../common/base/text.ts';
import { naturalCompare } from '../../../output/human.ts';
import { isBlocked } from '../../swarm/drain.ts';
import type { Facts } from '../facts/facts.ts';
import { type Cluster, nodeName, unreadyReason } from '../plan/membership.ts';
import { isManager } from '../plan/plan.ts';
import { error, type Problem, warning } from '../plan/problem.ts';
import { quorumRisk } from '../upgrade/plan.ts';
import { accessProblem, type Host, isUp, leaderLast } from './hosts.ts';
import type { Journal } from './reboot-journal.ts';

/** `resume`: an earlier run began the node's turn. `verify`: it also rebooted the machine. */
export type RebootStage = 'reboot' | 'resume' | 'verify' | 'done';

export interface RebootSurvey {
  readonly cluster: Cluster;
  readonly targets: readonly Host[];
  readonly journal: Journal;
  /** Previews by node ID, for the nodes that are up. */
  readonly drains: ReadonlyMap<string, readonly DrainStep[]>;
  readonly services: readonly ServiceObject[];
  /** Those that are meant to run. */
  readonly tasks: readonly TaskObject[];
  readonly copies: readonly VolumeCopyObject[];
}

export interface NodeReboot extends Host {
  readonly stage: RebootStage;
  /** How many tasks move away first. */
  readonly moves: number;
  /** The services that have all their tasks on the node, and cannot move them. */
  readonly down: readonly string[];
  /** The services that keep running elsewhere, with fewer tasks. */
  readonly reduced: readonly string[];
}

export interface RebootPlan {
  readonly nodes: readonly NodeReboot[];
  readonly problems: readonly Problem[];
}

export function planReboot(survey: RebootSurvey): RebootPlan {
  const nodes = survey.targets
    .map((host) => {
      const stage = stageOf(host, survey.journal);
      const isAhead = stage === 'reboot' || stage === 'resume';
      return { ...host, stage, ...(isAhead ? outage(host.node, survey) : NO_OUTAGE) };
    })
    .sort(rebootOrder);
  const pending = nodes.filter(({ stage }) => stage !== 'done');
  const problems = [
    ...pending.flatMap((one) => [
      ...nodeProblems(one, survey.journal),
      ...dataWarnings(one, survey),
    ]),
    ...clusterProblems(survey, pending),
  ];
  return { nodes, problems };
}

/** Enough of the boot ID to tell two boots apart. */
export function bootIdOf(facts: Facts | undefined): string {
  return facts?.instance.slice(0, 8) ?? '';
}

/** Whether the drain moves this task, or lets it finish. */
export function movesTask(step: DrainStep): boolean {
  return !isBlocked(step) && step.Action !== 'stop';
}

/** The interrupted node, those that are down and so cost no quorum, then the leader last. */
export function rebootOrder(a: NodeReboot, b: NodeReboot): number {
  const rank = ({ stage, node }: NodeReboot) => {
    if (stage !== 'reboot') return stage === 'done' ? -3 : -2;
    return unreadyReason(node) ? -1 : leaderLast(node);
  };
  return rank(a) - rank(b) || naturalCompare(nodeName(a.node), nodeName(b.node));
}

function stageOf({ node, facts }: Host, journal: Journal): RebootStage {
  const entry = journal.get(node.ID);
  if (!entry?.bootId) return 'reboot';
  if (!entry.availability) return 'done';
  return facts && bootIdOf(facts) !== entry.bootId ? 'verify' : 'resume';
}

function movingTasks(drain: readonly DrainStep[] = []): Set<string> {
  return new Set(drain.filter(movesTask).map(({ Name }) => Name));
}

const NO_OUTAGE = { moves: 0, down: [], reduced: [] };

function outage({ ID }: NodeObject, { drains, services, tasks }: RebootSurvey) {
  const moving = movingTasks(drains.get(ID));
  const running = groupBy(
    tasks.filter(({ Status }) => Status.State === 'running'),
    ({ ServiceID }) => ServiceID,
  );
  const [down, reduced]: [string[], string[]] = [[], []];
  for (const { ID: serviceId, Spec } of services) {
    const all = running.get(serviceId) ?? [];
    const staying = all.filter(
      ({ NodeID, Slot }) => NodeID === ID && !moving.has(`${Spec.Name}${Slot ? `.${Slot}` : ''}`),
    );
    if (staying.length === 0) continue;
    if (staying.length === all.length) down.push(Spec.Name);
    else if (!Spec.Mode?.Global) reduced.push(Spec.Name);
  }
  return { moves: moving.size, down: down.sort(), reduced: reduced.sort() };
}

function* nodeProblems(host: NodeReboot, journal: Journal): Iterable<Problem> {
  const { node, state, stage, facts } = host;
  const name = nodeName(node);
  // The machine of an interrupted turn may be booting.
  if (state === 'unreachable' && stage === 'resume') return;
  if (!facts || state !== 'member') {
    const [text, remedy] = accessProblem(host);
    yield error(name, text, `${remedy} To leave a node out, name the others.`);
  } else if (!facts.has.has('daemon-at-boot')) {
    yield error(
      name,
      'swarmd would not start after a reboot',
      'Run `systemctl enable swarmd` there.',
    );
  } else if (node.Drain && !journal.has(node.ID)) {
    const remedy = `Wait for it with \`swarmctl node drain --wait ${name}\`, or cancel it with \`swarmctl node update --availability active ${name}\`.`;
    yield error(name, 'a drain is in progress', remedy);
  }
}

/** Tasks under the policy `prefer` leave a node that is drained or down, and their data does not. */
function* dataWarnings({ node, stage }: NodeReboot, survey: RebootSurvey): Iterable<Problem> {
  if (stage === 'verify') return;
  const moving = movingTasks(survey.drains.get(node.ID));
  for (const { Name, Node, Owners } of survey.copies) {
    const slots = Node.ID === node.ID ? Owners.filter((slot) => moving.has(slot)) : [];
    if (slots.length === 0) continue;
    const text = `${truncatedList(slots, 5)} would start on another node without the data in ${Name}`;
    const remedy =
      'To keep a task with its data, give the mount the label swarm.volume.policy=pin.';
    yield warning(nodeName(node), text, remedy);
  }
}

function* clusterProblems(
  { cluster: { info, nodes }, journal, targets }: RebootSurvey,
  pending: readonly NodeReboot[],
): Iterable<Problem> {
  for (const node of nodes) {
    const original = journal.get(node.ID)?.availability;
    const isRestored = !original || (isUp(node) && node.Spec.Availability === original);
    if (isRestored || targets.some((one) => one.node.ID === node.ID)) continue;
    const remedy = `Name it too: \`swarmctl cluster reboot ${nodeName(node)} ...\`.`;
    yield error(nodeName(node), 'an interrupted reboot has not finished with this node', remedy);
  }
  const managers = pending.filter(({ node }) => isManager(node));
  if (managers.length === 0) return;
  // Managers that are down go first, which may restore the margin. Each turn checks again.
  const risky = managers.every(({ node }) => isUp(node)) ? managers : [];
  for (const { node, stage } of risky) {
    const risk = stage === 'reboot' && quorumRisk(nodes, node.ID);
    const remedy =
      'Bring the other managers back, or run `swarmctl cluster remove` for those that are gone.';
    if (risk) yield error(nodeName(node), risk, remedy);
  }
  if (nodes.filter(isManager).length >= 3) return;
  const text = 'with fewer than 3 managers, the cluster accepts no changes while one reboots';
  yield warning('', text, 'Tasks on other nodes keep running, but none is replaced if it fails.');
  if (info.Spec.EncryptionConfig?.AutoLockManagers) {
    const remedy =
      'Save it first: `swarmctl swarm unlock-key`. After an interruption, run `swarmctl swarm unlock` on that manager.';
    yield warning('', 'while a manager is locked, no other one can supply the unlock key', remedy);
  }
}
