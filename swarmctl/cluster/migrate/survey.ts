// Reads both swarms, and changes neither.

import type { DistributionInspect } from '../../../common/api/docker/distribution.ts';
import type {
  Info,
  NetworkObject,
  NodeObject,
  ServiceObject,
  TaskObject,
} from '../../../common/api/docker/objects.ts';
import { Semaphore } from '../../../common/async/semaphore.ts';
import { splitOnce } from '../../../common/base/text.ts';
import { repositoryOf, splitReference } from '../../../common/docker/images/reference.ts';
import { CliError } from '../../base/cli-error.ts';
import { type ApiClient, ApiError, ignoreNotFound } from '../../client/client.ts';
import { parseImage } from '../../images/reference.ts';
import type { Context } from '../../output/context.ts';
import { authHeaders } from '../../service/pin-image.ts';
import { isAdmin } from '../../stack/builds/client-builds.ts';
import {
  type Container,
  type FileObject,
  hostnameOf,
  LABELS,
  type Source,
  type SourceImage,
  type SwarmObjects,
  type Target,
  type Volume,
} from './model.ts';
import { findNode } from './plan/nodes.ts';
import { attachmentsOf } from './plan/objects.ts';
import { listed, unique } from './plan/scope.ts';
import { type Workload, workloadOf } from './plan/workloads.ts';
import type { Engines } from './source/connect.ts';

/** From this level on, a volume records whether a task has used it. */
const REQUIRED_LEVEL = 3;
const PARALLEL_LOOKUPS = 4;

interface ImageInspect {
  readonly Id: string;
  readonly Architecture: string;
  readonly RepoDigests: readonly string[] | null;
  readonly Config: {
    readonly Volumes?: object | null;
    readonly Env?: readonly string[] | null;
  } | null;
}

export async function readObjects(api: ApiClient): Promise<SwarmObjects> {
  const nodes = await api.get<NodeObject[]>('/nodes');
  const cluster = (await api.get<Info>('/info')).Swarm.Cluster;
  if (!cluster)
    throw new CliError(`${api.host} does not report its swarm: check that it has a leader`);
  const services = (await api.get<ServiceObject[]>('/services')).filter(
    ({ Spec }) => !Spec.Labels?.[LABELS.helper],
  );
  const networks = await api.get<NetworkObject[]>('/networks');
  // The list lacks the IDs by which services refer to `host` and `bridge`.
  for (const id of unique(
    services.flatMap(({ Spec }) => attachmentsOf(Spec).map(({ Target }) => Target)),
  )) {
    if (networks.some(({ Id }) => Id === id)) continue;
    const network = await api
      .get<NetworkObject>(`/networks/${encodeURIComponent(id)}`)
      .catch(ignoreNotFound);
    if (network) networks.push({ ...network, Id: id });
  }
  return {
    cluster,
    nodes,
    services,
    networks,
    secret: await api.get<FileObject[]>('/secrets'),
    config: await api.get<FileObject[]>('/configs'),
  };
}

/** `known` take the place of the engine's own entries for these containers. */
export async function surveySource(
  objects: SwarmObjects,
  tasks: readonly TaskObject[],
  { reached, unreachable }: Engines,
  known: readonly Container[] = [],
): Promise<Source> {
  const contents = [...reached].map(async ([id, { api }]) => {
    const all = await api.get<Container[]>('/containers/json', { all: 1 });
    const containers = all.map((one) => known.find(({ Id }) => Id === one.Id) ?? one);
    const { Volumes } = await api.get<{ Volumes: Volume[] | null }>('/volumes');
    return [id, { containers, volumes: Volumes ?? [] }] as const;
  });
  const engines = new Map(await Promise.all(contents));
  const images = new Map<string, SourceImage>();
  for (const service of objects.services) {
    const image = await findImage(reached, workloadOf({ tasks, engines }, service));
    if (image) images.set(service.Spec.Name, image);
  }
  return { ...objects, tasks, engines, unreachable, images };
}

/** Throws CliError unless the import can tell which of the target's volumes are in use. */
export async function surveyTarget(
  context: Context,
  cluster: ApiClient,
): Promise<Omit<Target, 'pullable' | 'records'>> {
  if (!(await isAdmin(context))) throw new CliError('importing a swarm requires the role admin');
  const objects = await readObjects(context.api);
  const old = objects.nodes.filter(
    ({ Description }) => (Description.Engine.FeatureLevel ?? 0) < REQUIRED_LEVEL,
  );
  if (old.length > 0)
    throw new CliError(
      `importing requires swarmd 0.3.0 on all nodes of the target: upgrade ${listed(old.map(hostnameOf))}`,
    );
  const { Volumes, Warnings } = await cluster.get<{ Volumes: Volume[]; Warnings: string[] | null }>(
    '/volumes',
  );
  if (Warnings?.length)
    throw new CliError(
      `cannot list the volumes of every target node (${listed(Warnings)}): start or remove that node`,
    );
  const volumes = Volumes.map((volume) => {
    const [node, Name = ''] = splitOnce(volume.Name, '/');
    return { ...volume, Name, nodeId: findNode(objects.nodes, node, 'target').ID };
  });
  return { ...objects, volumes };
}

/** Asks the registries, from the target and with the credentials that its nodes will have. */
export async function findPullable(
  context: Context,
  source: Source,
  services: readonly ServiceObject[],
  flags: { readonly withRegistryAuth?: boolean },
): Promise<Map<string, string>> {
  const pullable = new Map<string, string>();
  const slots = new Semaphore(PARALLEL_LOOKUPS);
  const lookUp = async ({ Spec }: ServiceObject) => {
    const reference = exactReference(
      Spec.TaskTemplate.ContainerSpec?.Image,
      source.images.get(Spec.Name),
    );
    if (!reference) return;
    try {
      const headers = await authHeaders(context, Spec, flags);
      const { RegistryError } = await context.api.get<DistributionInspect>(
        `/distribution/${reference}/json`,
        {},
        headers,
      );
      if (!RegistryError) pullable.set(Spec.Name, reference);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
    }
  };
  await Promise.all(services.map((service) => slots.run(() => lookUp(service))));
  return pullable;
}

/** A tag may have moved on, to a version that cannot open the data. Undefined for a local build. */
function exactReference(
  written: string | undefined,
  running: SourceImage | undefined,
): string | undefined {
  if (!written || written.includes('@') || !running) return written;
  if (written.startsWith('sha256:')) return undefined;
  const repository = (text: string) => repositoryOf(parseImage(text));
  const pulled = running.repoDigests.find((one) => repository(one) === repository(written));
  return pulled && `${written}@${splitReference(pulled).digest}`;
}

async function findImage(
  engines: Engines['reached'],
  { replicas, spec }: Workload,
): Promise<SourceImage | undefined> {
  const byName = [...engines.keys()].map((nodeId) => ({
    nodeId,
    imageId: spec.TaskTemplate.ContainerSpec?.Image,
  }));
  for (const { nodeId, imageId } of [...replicas, ...byName]) {
    const found =
      imageId &&
      (await engines
        .get(nodeId)
        ?.api.get<ImageInspect>(`/images/${encodeURI(imageId)}/json`)
        .catch(ignoreNotFound));
    if (!found) continue;
    const { Id: id, Architecture: architecture, Config, RepoDigests } = found;
    return {
      id,
      nodeId,
      architecture,
      volumes: Object.keys(Config?.Volumes ?? {}),
      repoDigests: RepoDigests ?? [],
      env: Config?.Env ?? [],
    };
  }
  return undefined;
}
