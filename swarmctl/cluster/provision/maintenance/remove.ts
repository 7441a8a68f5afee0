import type { DrainStep, RemovalPreview } from '../../../../common/api/cluster/maintenance.ts';
import type { NodeObject, ServiceObject } from '../../../../common/api/docker/objects.ts';
import type { ApiRoute } from '../../../../common/api/routes.ts';
import { CliError } from '../../../base/cli-error.ts';
import { ApiClient, ignoreNotFound } from '../../../client/client.ts';
import { isBlocked } from '../../swarm/drain.ts';
import type { Report } from '../install.ts';
import { eventually } from '../node-steps.ts';
import type { Machine } from '../remote/machine.ts';
import { readContents } from './contents.ts';
import type { Host } from './hosts.ts';
import type { ClusterOperator } from './operator.ts';
import { isLive, type LastImage, type RemovalSurvey } from './remove-plan.ts';
import { unrelatedFaults } from './services.ts';

/** An entry of the cluster API's `GET /images/json`. */
interface ClusterImage {
  readonly Id: string;
  readonly RepoTags: readonly string[] | null;
  readonly RepoDigests: readonly string[] | null;
  readonly Nodes: readonly string[];
  readonly Services: readonly string[];
}

/** Reads what the plan needs, and changes nothing. `machine` is undefined unless its daemon responds. */
export async function surveyRemoval(
  operator: ClusterOperator,
  { target, hosts }: Pick<RemovalSurvey, 'target' | 'hosts'>,
  machine: Machine | undefined,
): Promise<RemovalSurvey> {
  const services = await operator.get<ServiceObject[]>('/services?status=1');
  const routedHosts = [...new Set((await operator.get<ApiRoute[]>('/routes')).map((r) => r.Host))];
  // All routes have the same entry nodes.
  const filters = JSON.stringify({ host: routedHosts.slice(0, 1) });
  const [route] = await operator.get<ApiRoute[]>(`/routes?nodes=1&filters=${filters}`);
  return {
    target,
    hosts,
    drain: isLive(target) ? await operator.previewDrain(target.node, true) : [],
    copies: await operator.volumeCopies(),
    services: services.map(({ Spec }) => Spec.Name),
    soleGlobals: services
      .filter(({ Spec, ServiceStatus }) => Spec.Mode?.Global && ServiceStatus?.DesiredTasks === 1)
      .map(({ Spec }) => Spec.Name),
    entryNodeIds: route?.Nodes?.map(({ NodeID }) => NodeID) ?? [],
    routedHosts,
    contents: machine && (await readContents(machine)),
    images: machine && isLive(target) ? await lastImages(operator, machine) : [],
  };
}

/** Moves the node's tasks and volumes, and stops the tasks that the plan showed as blocked. */
export async function evacuate(
  operator: ClusterOperator,
  { target: { node }, drain }: RemovalSurvey,
  { force = false, report }: { readonly force?: boolean; readonly report: Report },
): Promise<void> {
  const accepted = new Set(drain.filter(isBlocked).map(({ Name }) => Name));
  let before = await operator.faults();
  // An earlier run has stopped the tasks whose data the user abandons.
  const hasStopped = node.Spec.Availability === 'drain' && accepted.size > 0;
  if (!hasStopped && (node.Drain || node.Spec.Availability === 'drain'))
    before = unrelatedFaults(before, await operator.tasksOn(node));
  const isExpected = ({ Name }: DrainStep) => accepted.has(Name);
  await operator.drain(node, { moveVolumes: true, isExpected }, report);
  if (!force) await operator.awaitServices(before, report);
  await operator.managers.updateNode(node.ID, { Availability: 'drain' });
  await operator.awaitStopped(node);
}

/** Copies the local-only images that services still need from `machine` to the manager `to`. */
export async function copyImages(
  operator: ClusterOperator,
  machine: Machine,
  to: Host,
): Promise<void> {
  const needed = async () =>
    (await lastImages(operator, machine)).filter(({ services }) => services.length > 0);
  // The replacements of running tasks have fetched theirs, unlike jobs and stopped services.
  for (const { name } of await needed()) {
    const api = await new ApiClient(`ssh://${to.name}`).ofCluster();
    const tar = await api.stream('GET', '/images/get', { query: { names: name } });
    const constraint = `node==${to.node.ID}`;
    await (await api.upload('POST', '/images/load', tar, { constraint, quiet: 1 })).toArray();
  }
  const [left] = await needed();
  if (!left) return;
  throw new CliError(
    `image ${left.name} could not be copied to ${to.name}\nCheck the disk space there, or push the image to a registry.`,
  );
}

/** A leader hands its leadership over before it leaves Raft. */
export async function demote(operator: ClusterOperator, { ID }: NodeObject): Promise<void> {
  await operator.managers.updateNode(ID, { Role: 'worker' });
  await operator.waitFor(async () => {
    const { ManagerStatus } = await operator.managers.get<NodeObject>(`/nodes/${ID}`);
    if (ManagerStatus) throw new CliError('the node is still a member of Raft');
  });
}

export async function removeNode({ managers }: ClusterOperator, { ID }: NodeObject): Promise<void> {
  await eventually(() => managers.request('DELETE', `/nodes/${ID}?force=1`).catch(ignoreNotFound));
}

/** Empty on a daemon before 0.4.0. */
async function lastImages({ managers }: ClusterOperator, machine: Machine): Promise<LastImage[]> {
  const preview = await machine
    .api<RemovalPreview>('GET', '/swarm/leave?images=1')
    .catch(ignoreNotFound);
  const ids = preview?.LocalOnlyImages ?? [];
  if (ids.length === 0) return [];
  const images = await eventually(() => managers.getFromAllNodes<ClusterImage[]>('/images/json'));
  return images
    .filter(({ Id, Nodes }) => ids.includes(Id) && Nodes.length === 1)
    .map(({ Id, RepoTags, RepoDigests, Services }) => ({
      name: RepoTags?.[0] ?? RepoDigests?.[0] ?? Id,
      services: Services,
    }));
}
