// Describes the containers of a Compose project as a swarm of one node, so that one planner serves both sources.

import { posix } from 'node:path';
import type {
  Info,
  NodeObject,
  ServiceObject,
  TaskObject,
} from '../../../../common/api/docker/objects.ts';
import type { Mount, ServiceSpec } from '../../../../common/api/docker/service-spec.ts';
import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import { cleanPath } from '../../../../common/data/names.ts';
import { withTag } from '../../../../common/docker/images/pin.ts';
import type { Project } from '../../../compose/project.ts';
import { serviceName } from '../../../stack/convert/scope.ts';
import { sortedBy } from '../../../stack/convert/values.ts';
import type { Container } from '../model.ts';
import { ANONYMOUS_NAME, SERVICE_ID_LABEL, type StringMap, type Volume } from '../model.ts';
import { stoppedSpec } from '../plan/stopping.ts';
import { workloadOf } from '../plan/workloads.ts';

export const COMPOSE_LABELS = {
  project: 'com.docker.compose.project',
  directory: 'com.docker.compose.project.working_dir',
  service: 'com.docker.compose.service',
  number: 'com.docker.compose.container-number',
  dependencies: 'com.docker.compose.depends_on',
  oneOff: 'com.docker.compose.oneoff',
} as const;

/** From `GET /containers/{id}/json`. */
export interface ComposeContainer {
  readonly Id: string;
  readonly Name: string;
  readonly Image: string;
  readonly Created: string;
  readonly State: {
    readonly Status: string;
    readonly Running: boolean;
    readonly ExitCode: number;
    readonly StartedAt: string;
    readonly Health?: { readonly Status: string };
  };
  readonly Config: {
    readonly Image: string;
    readonly Cmd: readonly string[] | null;
    readonly Env: readonly string[] | null;
    readonly Labels: StringMap;
  };
  readonly HostConfig: {
    readonly RestartPolicy: { readonly Name: string };
    readonly PortBindings?: Readonly<
      Record<string, readonly Record<'HostIp' | 'HostPort', string>[] | null>
    > | null;
  };
  readonly Mounts: Container['Mounts'];
}

/** How a service ran before its stop. */
export interface ComposeStop {
  /** A later start is not the one that the import stopped. */
  readonly startedAt: number;
  /** The ID of the cluster that it moves to. */
  readonly target: string;
  /** Otherwise the way back starts it, but does not require it to run. */
  readonly wasRunning: boolean;
  readonly restartsAlways: boolean;
}

export interface ComposeService {
  readonly key: string;
  readonly containers: readonly [ComposeContainer, ...ComposeContainer[]];
  readonly stop: ComposeStop | undefined;
}

export interface ProjectScope {
  readonly name: string;
  readonly nodeId: string;
  /** The way back needs no file. */
  readonly file: Project | undefined;
}

export interface DescribedService {
  readonly service: ServiceObject;
  readonly tasks: readonly TaskObject[];
  readonly containers: readonly Container[];
}

export const isRunning = ({ containers }: ComposeService): boolean =>
  containers.some(({ State }) => State.Running);

export function lastStart({ containers }: ComposeService): number {
  return Math.max(0, ...containers.map(({ State }) => Date.parse(State.StartedAt)));
}

export function nodeOf(info: Info): NodeObject {
  return {
    ...meta(0, ''),
    ID: `${info['ID']}`,
    Spec: { Labels: {}, Role: 'manager', Availability: 'active' },
    Description: {
      Hostname: info.Name,
      Platform: { Architecture: `${info['Architecture']}`, OS: 'linux' },
      Resources: {},
      Engine: {},
    },
    Status: { State: 'ready', Addr: '' },
  };
}

/** Its version is the time of its last start. A stopped service that the file lacks counts as a finished job. */
export function describeService(
  { name: stack, nodeId, file }: ProjectScope,
  found: ComposeService,
): DescribedService {
  const {
    key,
    stop,
    containers: [first],
  } = found;
  const ID = serviceName(stack, key);
  const declared = file?.services[key];
  const isUp = isRunning(found) && stop?.startedAt !== lastStart(found);
  const isInactive = file && !declared && !isUp && !stop;
  const { Image, Cmd, Env, Labels } = first.Config;

  const live: ServiceObject = {
    ...meta(lastStart(found), first.Created),
    ID,
    Spec: {
      Name: ID,
      Labels: { ...Labels, [STACK_LABEL]: stack },
      Mode: isInactive
        ? { ReplicatedJob: {} }
        : { Replicated: { Replicas: found.containers.length } },
      EndpointSpec: endpointOf(first),
      TaskTemplate: {
        ContainerSpec: {
          Image: withTag(Image),
          Args: Cmd ?? [],
          Env: Env ?? [],
          Mounts: specMounts(first, declared),
        },
      },
    },
  };
  const tasks = found.containers.map((one) => taskOf(one, ID, nodeId));
  const containers = found.containers.map(({ Id, Name, Image: ImageID, State, Mounts }) => ({
    Id,
    Names: [Name],
    ImageID,
    State: State.Status,
    Labels: { [SERVICE_ID_LABEL]: ID },
    Mounts: byTarget(Mounts),
  }));
  if (isUp || isInactive) return { service: live, tasks, containers };
  const engines = new Map([[nodeId, { containers, volumes: [] }]]);
  const Spec = { ...stoppedSpec(workloadOf({ tasks, engines }, live), stop?.target), Name: ID };
  return { service: { ...live, Spec }, tasks, containers };
}

/** Compose mounts secrets and configs as binds, while a deploy stores them. By their paths in the container. */
export function fileTargets(
  service: Project['services'][string] | undefined,
): Map<string, { readonly kind: 'secrets' | 'configs'; readonly key: string }> {
  const of = (kind: 'secrets' | 'configs', directory: string) =>
    (service?.[kind] ?? []).map(
      ({ source, target }) =>
        [posix.resolve(directory, target || source), { kind, key: source }] as const,
    );
  return new Map([...of('secrets', '/run/secrets'), ...of('configs', '/')]);
}

/** The project's own volumes pass to its stack. */
export function withStackLabel(project: string, volume: Volume): Volume {
  const labels = Object.entries(volume.Labels ?? {}).filter(
    ([key]) => !key.startsWith('com.docker.compose.'),
  );
  if (volume.Labels?.[COMPOSE_LABELS.project] === project) labels.push([STACK_LABEL, project]);
  return { ...volume, Labels: Object.fromEntries(labels) };
}

export function meta(
  Index: number,
  CreatedAt: string,
): Pick<ServiceObject, 'Version' | 'CreatedAt' | 'UpdatedAt'> {
  return { Version: { Index }, CreatedAt, UpdatedAt: CreatedAt };
}

/** Docker lists mounts in a random order. */
function byTarget(mounts: Container['Mounts']): NonNullable<Container['Mounts']> {
  return sortedBy(mounts ?? [], ({ Destination }) => Destination);
}

function specMounts(
  { Mounts }: ComposeContainer,
  declared: Project['services'][string] | undefined,
): Mount[] {
  const { volumes = [] } = declared ?? {};
  // A user may have added `:ro` to the file for the migration.
  const readOnly = volumes.filter((one) => one.read_only).map(({ target }) => cleanPath(target));
  return byTarget(Mounts)
    .filter(({ Destination }) => !fileTargets(declared).has(Destination))
    .flatMap(
      ({ Type, Name = '', Source = '', Destination: Target, RW, Propagation = '' }): Mount[] => {
        if (Type === 'bind')
          return [
            {
              Type,
              Source,
              Target,
              ReadOnly: !RW || readOnly.includes(cleanPath(Target)),
              BindOptions: { Propagation },
            },
          ];
        return Type === 'volume' && !ANONYMOUS_NAME.test(Name)
          ? [{ Type, Source: Name, Target, ReadOnly: !RW }]
          : [];
      },
    );
}

function endpointOf({ HostConfig }: ComposeContainer): NonNullable<ServiceSpec['EndpointSpec']> {
  const Ports = Object.entries(HostConfig.PortBindings ?? {}).flatMap(([key, bindings]) => {
    const [port, Protocol = 'tcp'] = key.split('/');
    return (bindings ?? []).map(({ HostIp, HostPort }) => ({
      Protocol,
      TargetPort: Number(port),
      PublishedPort: Number(HostPort) || 0,
      HostAddresses: [HostIp],
      PublishMode: 'host',
    }));
  });
  return { Ports };
}

function taskOf(
  { Id, Created, Config, State }: ComposeContainer,
  ServiceID: string,
  NodeID: string,
): TaskObject {
  const { Running, Status, Health, ExitCode } = State;
  const isReady = Status === 'running' && (Health?.Status ?? 'healthy') === 'healthy';
  const [active, ended] = [
    isReady ? 'running' : 'starting',
    ExitCode === 0 ? 'complete' : 'failed',
  ];
  return {
    ...meta(0, Created),
    ID: Id,
    ServiceID,
    NodeID,
    Slot: Number(Config.Labels[COMPOSE_LABELS.number]) || 1,
    Spec: {},
    Status: {
      Timestamp: Created,
      State: Running ? active : ended,
      ContainerStatus: { ContainerID: Id, PID: 0, ExitCode },
    },
    DesiredState: 'running',
  };
}
