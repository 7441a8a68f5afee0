// The spec that a source service gets at the target.

import type {
  NodeObject,
  ServiceObject,
  ServiceSpec,
} from '../../../../common/api/docker/objects.ts';
import type { Mount } from '../../../../common/api/docker/service-spec.ts';
import { groupBy } from '../../../../common/base/group-by.ts';
import { cleanPath } from '../../../../common/data/names.ts';
import {
  declaresManyWriters,
  MANY_WRITERS,
  WRITERS_LABEL,
} from '../../../../common/data/volume-policy.ts';
import { withNames } from '../../../../common/stacks/migrated-identity.ts';
import {
  copyMount,
  DOCKER_SOCKETS,
  SWARMD_SOCKET,
} from '../../../../common/stacks/migrated-mounts.ts';
import type { MigratedService } from '../../../../common/stacks/migration-record.ts';
import { hostnameOf, LABELS, nodeName, type SourceImage } from '../model.ts';
import type { DataUse } from './data-uses.ts';
import { keptNames } from './identity.ts';
import { confineTo, isSchedulable, mapConstraint, satisfies } from './nodes.ts';
import { attachmentsOf } from './objects.ts';
import { releaseDigest } from './releases.ts';
import { listed, type Scope, unique } from './scope.ts';
import { keptMount } from './volumes.ts';
import {
  constraintsOf,
  isJob,
  mountsOf,
  shouldServe,
  type Workload,
  withConstraints,
  withMounts,
} from './workloads.ts';

const ARCHITECTURES = new Map([
  ['x86_64', 'amd64'],
  ['aarch64', 'arm64'],
]);

export interface ServicePlan {
  readonly workload: Workload;
  /** Refers to networks by name. The IDs of its secrets and configs are still the source's. */
  readonly spec: ServiceSpec;
  /** Set if the image comes from the source instead of a registry. */
  readonly copiedImage: SourceImage | undefined;
  /** The target nodes with its data. */
  readonly homes: readonly string[];
  /** The constraints that the import adds. */
  readonly pins: readonly string[];
  readonly names: MigratedService['names'];
}

export function socketMounts(spec: ServiceSpec): Mount[] {
  return mountsOf(spec).filter(({ Source = '' }) => DOCKER_SOCKETS.includes(Source));
}

export function planService(
  scope: Scope,
  workload: Workload,
  uses: readonly DataUse[],
): ServicePlan | undefined {
  const { source, target, mapping, blockers, notes } = scope;
  const { name, stack, state } = workload;
  const { Networks: _deprecated, ...original } = workload.spec;
  const container = original.TaskTemplate.ContainerSpec;
  if (!container || isJob(original)) {
    const cause = container
      ? `job ${name} is still running: wait for it to end, or add`
      : `${name} is a plugin, which is not supported: add`;
    blockers.add(`${cause} --exclude ${name}`);
    return undefined;
  }
  const pullable = target.pullable.get(name);
  const copiedImage = pullable ? undefined : source.images.get(name);
  if (!pullable && !copiedImage)
    (shouldServe(workload) ? blockers : notes).add(
      `image ${container.Image} of ${name} cannot be pulled, and no reachable source node has it: run "swarmctl login" and add --with-registry-auth, or pull it at the source.`,
    );
  if (state === 'finished')
    notes.add(`${name} has run to completion, and gets 0 replicas so that it does not run again.`);
  for (const { PublishedPort, TargetPort } of original.EndpointSpec?.Ports ?? []) {
    if (!PublishedPort)
      notes.add(
        `port ${TargetPort} of ${name} has no fixed published port, and may get another: see "swarmctl service ls".`,
      );
  }
  const Networks = attachmentsOf(workload.spec).map((attachment) => ({
    ...attachment,
    Target: source.networks.find(({ Id }) => Id === attachment.Target)?.Name ?? attachment.Target,
  }));
  const names = keptNames(scope, workload, uses);
  const spec: ServiceSpec = {
    ...original,
    ...(!stack && {
      Labels: {
        ...original.Labels,
        [LABELS.origin]: source.cluster.ID,
        [LABELS.release]: releaseDigest(workload.spec),
      },
    }),
    ...(state === 'finished' && { Mode: { Replicated: { Replicas: 0 } } }),
    TaskTemplate: {
      ...original.TaskTemplate,
      Networks,
      ContainerSpec: { ...withNames(container, names), Image: pullable ?? container.Image },
    },
  };
  const sockets = socketMounts(spec);
  if (sockets.length > 0)
    notes.add(
      `${name} gets ${SWARMD_SOCKET} in place of docker.sock. That is root access: consider ${stack ? 'x-swarm.api_socket' : '"swarmctl service update --api-socket"'} instead.`,
    );
  const mounts = [
    ...sockets.map((mount) => ({ ...mount, Source: SWARMD_SOCKET })),
    ...uses.flatMap(({ bind, mount }) =>
      bind
        ? copyMount(
            stack,
            {
              source: cleanPath(mount.Source ?? ''),
              target: mount.Target ?? '',
              readOnly: mount.ReadOnly === true,
            },
            bind.copy,
          )
        : [],
    ),
    ...uses.filter((use) => use.isAnonymous).map(keptMount),
  ];
  const local = uses.filter(({ kind }) => kind !== 'remote');
  const places = staysOnEngine(scope) ? workload.replicas : local;
  const homes = unique(places.flatMap(({ nodeId }) => mapping.get(nodeId)?.ID ?? []));
  const plan = { workload, spec: withMounts(spec, mounts), copiedImage, homes, names, pins: [] };
  const { constraints, pins } = planConstraints(scope, plan, local);
  return { ...plan, pins, spec: withConstraints(plan.spec, [...constraints, ...pins]) };
}

/** A proxy finds a Compose project's containers through the socket of its own node. */
export function staysOnEngine({ source }: Scope): boolean {
  const usesSocket = ({ Spec }: ServiceObject) =>
    socketMounts(Spec).length > 0 ||
    Object.keys(Spec.Labels ?? {}).some((key) => key.startsWith('traefik.'));
  return Boolean(source.project) && source.services.some(usesSocket);
}

function planConstraints(
  scope: Scope,
  plan: ServicePlan,
  uses: readonly DataUse[],
): Record<'constraints' | 'pins', string[]> {
  const { target, blockers, notes } = scope;
  const { workload, spec, homes } = plan;
  const { name } = workload;
  const constraints = constraintsOf(spec).map((before) => {
    const after = mapConstraint(scope, before);
    if (after !== before) notes.add(`${name}: the constraint ${before} becomes ${after}.`);
    return after;
  });
  const allowed = target.nodes.filter(
    (node) => satisfies(node, constraints) && runsImage(node, plan),
  );
  const eligible = allowed.filter(isSchedulable);
  const count = spec.Mode?.Replicated?.Replicas;
  if (shouldServe(workload)) {
    const rules = listed([...constraints, "its image's platform"]);
    const wrong = target.nodes.find((node) => homes.includes(node.ID) && !allowed.includes(node));
    const hasHostPort = spec.EndpointSpec?.Ports?.some(
      (port) => port.PublishMode === 'host' && port.PublishedPort,
    );
    const perNode = hasHostPort ? 1 : spec.TaskTemplate.Placement?.MaxReplicas || Infinity;
    const needed = Math.max(1, Math.ceil((count ?? 1) / perNode));
    if (eligible.length < needed)
      blockers.add(
        `${name} needs ${needed} of the nodes here to match ${rules}, but ${eligible.length} do: add, label or demote a node, or change the service at the source.`,
      );
    else if (wrong)
      blockers.add(
        `the data of ${name} would go to ${hostnameOf(wrong)}, which does not match ${rules}: choose another node with --node OLD=NEW.`,
      );
  }
  const hasManyWriters = ({ mount }: DataUse) => declaresManyWriters(mount.VolumeOptions?.Labels);
  for (const [volume, copies] of groupBy(uses.filter(hasManyWriters), (use) => use.name)) {
    const nodes = unique(copies.map(({ nodeId }) => nodeName(scope.source, nodeId)));
    if (nodes.length > 1)
      blockers.add(
        `volume ${volume} has the label ${WRITERS_LABEL}=many, but ${name} has separate copies of it on ${listed(nodes)}: merge them, and constrain the service to that node at the source.`,
      );
  }
  // The scheduler follows the volume of a slot or of many writers, but neither a host path nor another that replicas share.
  const isShared = (use: DataUse) =>
    (count ?? 0) > 1 &&
    !hasManyWriters(use) &&
    !use.isAnonymous &&
    !use.mount.Source?.includes('.Task.Slot');
  const followsNode = (use: DataUse) => count !== undefined && use.mount.Source?.includes('.Node.');
  const isTied = (use: DataUse) =>
    use.kind === 'host' || (use.bind && count === undefined) || isShared(use) || followsNode(use);
  const pins = uses.some(isTied) ? confineTo(allowed, homes) : [];
  if (pins.length > 0)
    notes.add(
      `${name} is constrained to ${listed(homes.map((id) => nodeName(target, id)))}, where its data is: ${listed(pins)}`,
    );
  const shared =
    homes.length === 1 && uses.find((use) => use.kind === 'local' && !use.bind && isShared(use));
  if (shared)
    notes.add(
      `the replicas of ${name} share volume ${shared.name}. To keep them with that one copy, also when it moves, give it ${MANY_WRITERS}.`,
    );
  return { constraints, pins };
}

function runsImage(node: NodeObject, { spec, copiedImage }: ServicePlan): boolean {
  const normal = (name = '') => ARCHITECTURES.get(name) ?? name;
  const { Architecture, OS } = node.Description.Platform;
  if (copiedImage) return normal(copiedImage.architecture) === normal(Architecture);
  const platforms = spec.TaskTemplate.Placement?.Platforms ?? [];
  return (
    platforms.length === 0 ||
    platforms.some(
      (one) =>
        (one.OS || OS) === OS && normal(one.Architecture || Architecture) === normal(Architecture),
    )
  );
}
