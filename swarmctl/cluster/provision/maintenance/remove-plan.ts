import type { DrainStep } from '../../../../common/api/cluster/maintenance.ts';
import type { VolumeCopyObject } from '../../../../common/api/data/cluster-volumes.ts';
import type { NodeObject } from '../../../../common/api/docker/objects.ts';
import { plural, truncatedList } from '../../../../common/base/text.ts';
import { isBindName } from '../../../../common/data/names.ts';
import { isBlocked } from '../../swarm/drain.ts';
import { nodeName } from '../plan/membership.ts';
import { isManager } from '../plan/plan.ts';
import { error, type Problem, warning } from '../plan/problem.ts';
import { type Contents, containerUsing } from './contents.ts';
import { accessProblem, type Host, isUp } from './hosts.ts';
import { serviceOfSlot } from './services.ts';

export interface RemovalOptions {
  readonly abandonData?: boolean;
  readonly deleteVolumes?: boolean;
  readonly force?: boolean;
  /** `false` with --no-save-logs. */
  readonly saveLogs?: boolean;
}

/** A local-only image that no other node has. */
export interface LastImage {
  readonly name: string;
  /** The services that need it, now or after a rollback. */
  readonly services: readonly string[];
}

export interface RemovalSurvey {
  readonly target: Host;
  /** All nodes. */
  readonly hosts: readonly Host[];
  /** The preview of a drain that moves volumes. Empty unless the node is up. */
  readonly drain: readonly DrainStep[];
  /** Of all nodes. */
  readonly copies: readonly VolumeCopyObject[];
  readonly services: readonly string[];
  /** The global services that run on a single node. */
  readonly soleGlobals: readonly string[];
  /** Empty without routes. */
  readonly entryNodeIds: readonly string[];
  readonly routedHosts: readonly string[];
  /** Undefined unless the machine's daemon responds. */
  readonly contents: Contents | undefined;
  readonly images: readonly LastImage[];
}

export type RemovalStep =
  | 'drain'
  | 'save-logs'
  | 'copy-images'
  | 'demote'
  | 'leave'
  | 'delete-volumes'
  | 'remove';

export interface RemovalPlan {
  readonly steps: readonly RemovalStep[];
  /** What is on the machine after the drain, as a name and its fate. */
  readonly leftovers: readonly (readonly [string, string])[];
  /** The manager for contexts that name the machine. */
  readonly successor: Host | undefined;
  readonly problems: readonly Problem[];
}

/** Derives the remaining steps from the cluster's and the machine's state, so a run needs no journal. */
export function planRemoval(survey: RemovalSurvey, options: RemovalOptions): RemovalPlan {
  const { target, hosts, images } = survey;
  const { node, state, facts } = target;
  const others = hosts.filter((host) => host !== target);
  const successor = others.find(
    (host) => isVoting(host.node) && host.facts?.info?.Swarm.ControlAvailable,
  );
  const isNeeded: Record<RemovalStep, unknown> = {
    drain: isLive(target),
    'save-logs': isLive(target) && options.saveLogs,
    'copy-images': isLive(target) && images.some(({ services }) => services.length > 0),
    demote: isManager(node) || node.ManagerStatus,
    leave: state === 'member',
    'delete-volumes': facts && options.deleteVolumes,
    remove: true,
  };
  const steps = (Object.keys(isNeeded) as RemovalStep[]).filter((step) => isNeeded[step]);
  const last = lastProblem(node, others);
  const problems = last
    ? [last]
    : [
        ...quorumProblems(node, others, successor),
        ...machineProblems(target, options),
        ...entryProblems(survey),
        ...taskProblems(survey, options),
        ...dataProblems(survey, options),
      ];
  return { steps, leftovers: [...leftovers(survey, options)], successor, problems };
}

/** Whether the node runs tasks, which a drain can move. */
export function isLive({ node, state }: Host): boolean {
  return isUp(node) && state !== 'left';
}

const isVoting = ({ ManagerStatus }: NodeObject) => ManagerStatus?.Reachability === 'reachable';
const isData = ({ Action }: DrainStep) => Action === 'stay' || Action === 'move-volume';

function promotion(others: readonly Host[]): string {
  const worker = others.find(({ node }) => !isManager(node) && isUp(node));
  return worker
    ? `\`swarmctl node promote ${nodeName(worker.node)}\``
    : '`swarmctl cluster add --role manager HOST`';
}

function lastProblem(node: NodeObject, others: readonly Host[]): Problem | undefined {
  const name = nodeName(node);
  if (others.length === 0) {
    const remedy =
      'To end the cluster, run `swarmctl cluster destroy NAME`. To replace the machine, first run `swarmctl cluster add --role manager HOST`.';
    return error(name, 'this is the last node', remedy);
  }
  if (others.some((other) => isManager(other.node))) return undefined;
  return error(name, 'this is the last manager', `First run ${promotion(others)}.`);
}

function* quorumProblems(
  node: NodeObject,
  others: readonly Host[],
  successor: Host | undefined,
): Iterable<Problem> {
  if (!isManager(node) && !node.ManagerStatus) return;
  const managers = others.filter((other) => isManager(other.node));
  const lost = managers.filter((other) => !isVoting(other.node)).map((one) => nodeName(one.node));
  const count = managers.length;
  if (count - lost.length <= count / 2) {
    const text = `the removal would lose the quorum: ${count - lost.length} of the remaining ${plural(count, 'manager')} would be reachable`;
    const remedy = `First bring back ${truncatedList(lost, 5)}, or run \`swarmctl cluster remove ${lost[0]}\`.`;
    yield error(nodeName(node), text, remedy);
  } else if (!successor) {
    const [text, remedy] = accessProblem(managers.find((one) => isVoting(one.node)) as Host);
    yield error(nodeName(node), `no other manager can be reached over SSH: ${text}`, remedy);
  } else if (count % 2 === 0) {
    const effect =
      count === 2
        ? 'the cluster accepts no changes while either is down'
        : `they tolerate no more failures than ${count - 1}`;
    const remedy = `For an odd number, run ${promotion(others)} afterwards, or demote one.`;
    yield warning('', `${count} managers remain: ${effect}`, remedy);
  } else if (count === 1 && others.length > 1) {
    yield warning('', 'the remaining manager is a single point of failure');
  }
}

function* machineProblems(
  target: Host,
  { force, deleteVolumes }: RemovalOptions,
): Iterable<Problem> {
  const { node, state, facts, name: machine } = target;
  const name = nodeName(node);
  if (state === 'member' && !isUp(node) && node.Status.State !== 'down' && !force) {
    const remedy = 'Try again when `swarmctl node ls` shows it as Ready or Down.';
    yield error(name, `the node's status is ${node.Status.State}`, remedy);
  }
  if (facts) return;
  const [text, remedy] = accessProblem(target);
  if (isUp(node) && !force) {
    const alternative =
      'With --force, the node is drained and removed, but its machine does not leave.';
    yield error(name, `the node is up, but ${text}`, `${remedy} ${alternative}`);
  } else if (deleteVolumes) {
    yield error(name, `its volumes cannot be deleted: ${text}`, 'Omit --delete-volumes.');
  } else if (state !== 'replaced') {
    const again = `If it comes back, run \`swarmctl cluster remove ${machine || '[USER@]HOST'}\`, which stops its tasks.`;
    yield warning(name, `the node is removed without its machine: ${text}`, again);
  }
}

function* entryProblems({ target, hosts, entryNodeIds }: RemovalSurvey): Iterable<Problem> {
  const { node } = target;
  if (!entryNodeIds.includes(node.ID)) return;
  const serves = (host: Host) => entryNodeIds.includes(host.node.ID) && isUp(host.node);
  if (hosts.some((host) => host !== target && serves(host))) return;
  const remedy =
    'Make another node satisfy the constraints in `swarmctl route config`, and point DNS at it.';
  const problem = isLive(target) ? error : warning;
  yield problem(
    nodeName(node),
    'this is the last entry node: no other node serves the routes',
    remedy,
  );
}

function* taskProblems(survey: RemovalSurvey, { force }: RemovalOptions): Iterable<Problem> {
  const name = nodeName(survey.target.node);
  const sole = {
    Message: 'no other node runs this global service',
    Hint: 'Change its constraints.',
  };
  const stuck = survey.drain.flatMap((step) => {
    if (step.Action === 'stop' && survey.soleGlobals.includes(step.Name))
      return { ...step, ...sole };
    return isBlocked(step) && !isData(step) ? step : [];
  });
  for (const { Name, Message, Hint = '' } of stuck) {
    if (force) yield warning(name, `${Name} stops without a replacement: ${Message}`);
    else yield error(name, `${Name} cannot move: ${Message}`, `${Hint} To stop it, add --force.`);
  }
}

function* dataProblems(survey: RemovalSurvey, options: RemovalOptions): Iterable<Problem> {
  const name = nodeName(survey.target.node);
  const fate = options.deleteVolumes ? 'is deleted' : 'stays on the machine';
  for (const [text, remedy] of strandedData(survey)) {
    if (!options.abandonData) {
      yield error(
        name,
        text,
        `${remedy} To remove the node without this data, add --abandon-data.`,
      );
      continue;
    }
    const next = 'Tasks that are pinned to it wait: `swarmctl why` names the ways to continue.';
    yield warning(name, text, `The data ${fate}. ${next}`);
  }
}

/** The data of services that would be left behind, each with its remedy. */
function* strandedData(survey: RemovalSurvey): Iterable<[string, string]> {
  const { target, drain, copies } = survey;
  if (isLive(target)) {
    for (const { Name, Message, Hint = '' } of drain.filter((one) => isBlocked(one) && isData(one)))
      yield [`${Name} cannot move: ${Message}`, Hint];
  }
  for (const copy of copies) {
    const { Name, Node, Protection, State } = copy;
    const users = usersOf(copy, survey).join(', ');
    const globals = Node.ID === target.node.ID ? globalUsersOf(copy, survey).join(', ') : '';
    if (globals && !copies.some((one) => one.Name === Name && one.Node.ID !== Node.ID)) {
      const remedy = 'No drain moves it: see `swarmctl volume export`.';
      yield [`it has the only copy of ${Name}, the data of the global service ${globals}`, remedy];
    }
    if (!users) continue;
    const promote = `\`swarmctl volume promote ${Name}\``;
    if (Node.ID !== target.node.ID) {
      const isLost = ['unreachable', 'node removed', 'missing'].includes(State);
      if (!isLost || Protection?.Standby?.Copy?.Node !== nodeName(target.node)) continue;
      yield [`it has the last copy of volume ${Name}, a standby copy`, `First run ${promote}.`];
    } else if (!isLive(target)) {
      const remedies = [
        'Bring the node back, so that the data can move.',
        ...(Protection?.Standby?.Copy ? [`Or use the standby copy: ${promote}.`] : []),
        ...(Protection?.Backup?.LastSuccessAt
          ? [`Or run \`swarmctl backup restore ${Name}\`.`]
          : []),
      ];
      yield [`the node is down, and has the data of ${users} in ${Name}`, remedies.join(' ')];
    }
  }
}

function usersOf({ Owners }: VolumeCopyObject, { services }: RemovalSurvey): string[] {
  return [...new Set(Owners.map(serviceOfSlot))].filter((name) => services.includes(name));
}

/** A global service has a copy on each of its nodes, and owns none. Its stamp has no slot. */
function globalUsersOf(copy: VolumeCopyObject, { services }: RemovalSurvey): string[] {
  if (copy.Owners.length > 0 || ['stale', 'released'].includes(copy.State)) return [];
  return (copy.Users ?? []).filter((name) => services.includes(name));
}

/** Says which copy of the volume is the live one. */
function liveCopyText(
  { Home, KeptCopyOf, State }: VolumeCopyObject,
  { copies, drain }: RemovalSurvey,
): string {
  if (!KeptCopyOf && State !== 'stale')
    return ['owned', 'unclaimed'].includes(State) ? '; this is the live copy' : '';
  if (drain.some((step) => step.Name === `volume ${KeptCopyOf}` && !isBlocked(step)))
    return '; the live copy moves to another node';
  const homes = KeptCopyOf
    ? copies.filter((one) => one.Name === KeptCopyOf).map((one) => one.Home)
    : [Home];
  const names = [...new Set(homes)].filter(Boolean).join(', ');
  return names ? `; the live copy is on ${names}` : '; there is no live copy';
}

function* leftovers(survey: RemovalSurvey, options: RemovalOptions): Iterable<[string, string]> {
  const { target, drain, copies, contents, images } = survey;
  const fate = options.deleteVolumes ? 'deleted' : 'kept';
  const own = copies.filter(({ Node }) => Node.ID === target.node.ID);
  const names = new Set([...own, ...(contents?.volumes ?? [])].map(({ Name }) => Name));
  for (const name of [...names].sort()) {
    if (isBindName(name)) {
      yield [`directory ${name}`, 'kept: bind mounts never move'];
      continue;
    }
    const copy = own.find(({ Name }) => Name === name);
    const container = contents && containerUsing(contents, name);
    const moves = drain.some((step) => step.Name === `volume ${name}` && !isBlocked(step));
    const users = copy ? [...usersOf(copy, survey), ...globalUsersOf(copy, survey)] : [];
    let role = users.length > 0 ? `this node's data of ${users.join(', ')}` : 'no service uses it';
    if (moves) role = 'a stale copy after its move';
    else if (copy?.State === 'stale') role = 'a stale copy';
    else if (copy?.KeptCopyOf) role = `a replaced copy of ${copy.KeptCopyOf}`;
    if (copy?.MayHaveUniqueWrites) role += ', which may have unique writes';
    if (copy && !moves) role += liveCopyText(copy, survey);
    yield [
      `volume ${name}`,
      container ? `kept: container ${container} uses it` : `${fate}: ${role}`,
    ];
  }
  const standbys = copies.filter(
    ({ Protection }) => Protection?.Standby?.Copy?.Node === nodeName(target.node),
  );
  for (const name of new Set(standbys.map(({ Name }) => Name)))
    yield [`standby copy of ${name}`, `${fate}; an eligible node gets a new one`];
  for (const { name, services } of images) {
    const copied = `copied to another node for ${services.join(', ')}`;
    yield [
      `image ${name}`,
      services.length > 0 ? copied : 'kept: it is local-only, and no other node has it',
    ];
  }
  for (const { name } of contents?.containers ?? [])
    yield [`container ${name}`, 'kept, without its overlay networks'];
}
