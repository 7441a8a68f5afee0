// A source service as its user defined it, also after an import has stopped it.

import type {
  Mount,
  ServiceObject,
  ServiceSpec,
  TaskObject,
} from '../../../../common/api/docker/objects.ts';
import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import { compact } from '../../../../common/base/compact.ts';
import { groupBy } from '../../../../common/base/group-by.ts';
import { cleanPath, SCRATCH_PATH } from '../../../../common/data/names.ts';
import { CliError } from '../../../base/cli-error.ts';
import { LABELS, type Source, type StringMap } from '../model.ts';

/** No node has this ID, so it stops a global service. */
export const STOP_CONSTRAINT = 'node.id==stopped-by-swarmctl-import';
const SHORT_ID_LENGTH = 12;
const ENDED = ['complete', 'shutdown', 'failed', 'rejected', 'orphaned', 'remove'];

/** The last task of a slot that had a container. */
export interface Replica {
  /** 0 in a global service. */
  readonly slot: number;
  readonly nodeId: string;
  readonly taskId: string;
  /** Its default host name. */
  readonly hostname?: string | undefined;
  readonly imageId?: string | undefined;
  /** The names of its anonymous volumes, by path. */
  readonly anonymous: StringMap;
}

/** Docker forgets the tasks of a service that is scaled down, and with them where its data is. */
export interface StopRecord {
  /** The ID of the cluster that it moves to. Absent before 0.5.0. */
  readonly target?: string | undefined;
  readonly count?: number | undefined;
  readonly replicas: readonly Replica[];
}

/** The next import leaves these out, since the user's file lacks them. */
export interface ReturnRecord {
  readonly pins?: readonly string[];
  readonly hostname?: string | undefined;
}

export interface Workload {
  readonly service: ServiceObject;
  readonly name: string;
  readonly stack: string | undefined;
  /** Without the changes that stopped it. */
  readonly spec: ServiceSpec;
  readonly replicas: readonly Replica[];
  /** The `target` of its stop. */
  readonly movedTo?: string | undefined;
  /** `stopped`: by an import. `idle`: scaled to 0. `finished`: its tasks have ended for good. */
  readonly state: 'live' | 'stopped' | 'idle' | 'finished';
}

export const isJob = ({ Mode }: ServiceSpec): boolean =>
  Boolean(Mode?.ReplicatedJob ?? Mode?.GlobalJob);
export const hasEnded = ({ Status }: TaskObject): boolean => ENDED.includes(Status.State);
export const shouldServe = ({ state }: Workload): boolean =>
  state === 'live' || state === 'stopped';
export const mountsOf = (spec: ServiceSpec): readonly Mount[] =>
  spec.TaskTemplate.ContainerSpec?.Mounts ?? [];
export const pathOf = (mount: Mount): string => cleanPath(mount.Target ?? '');
export const constraintsOf = (spec: ServiceSpec): readonly string[] =>
  spec.TaskTemplate.Placement?.Constraints ?? [];

/** Creating such a service would run it again. */
export function isLeftOut({ spec, state }: Workload): boolean {
  return state === 'finished' && !spec.Mode?.Replicated;
}

export function isAnonymous({ Type, Source, VolumeOptions }: Mount): boolean {
  return Type === 'volume' && (!Source || VolumeOptions?.Labels?.[LABELS.anonymous] !== undefined);
}

/** Whether a volume at `path` of the service's containers is anonymous, and may hold data. */
export function isAnonymousData(spec: ServiceSpec, path: string): boolean {
  const mount = mountsOf(spec).find((one) => pathOf(one) === path);
  if (!mount) return !SCRATCH_PATH.test(path) && !isJob(spec);
  return isAnonymous(mount) && !mount.ReadOnly && !mount.VolumeOptions?.DriverConfig?.Options;
}

export function withConstraints(spec: ServiceSpec, Constraints: readonly string[]): ServiceSpec {
  if (Constraints.length + constraintsOf(spec).length === 0) return spec;
  const Placement = { ...spec.TaskTemplate.Placement, Constraints };
  return { ...spec, TaskTemplate: { ...spec.TaskTemplate, Placement } };
}

export function withHostname(spec: ServiceSpec, Hostname: string | undefined): ServiceSpec {
  const container = spec.TaskTemplate.ContainerSpec;
  return container
    ? {
        ...spec,
        TaskTemplate: { ...spec.TaskTemplate, ContainerSpec: compact({ ...container, Hostname }) },
      }
    : spec;
}

/** Each of `mounts` replaces the one at its path, or is added. */
export function withMounts(spec: ServiceSpec, mounts: readonly Mount[]): ServiceSpec {
  const container = spec.TaskTemplate.ContainerSpec;
  if (!container || mounts.length === 0) return spec;
  const byPath = new Map([...mountsOf(spec), ...mounts].map((one) => [pathOf(one), one]));
  const ContainerSpec = { ...container, Mounts: [...byPath.values()] };
  return { ...spec, TaskTemplate: { ...spec.TaskTemplate, ContainerSpec } };
}

export function workloadOf(
  source: Pick<Source, 'tasks' | 'engines'>,
  service: ServiceObject,
): Workload {
  const {
    [LABELS.stopped]: record,
    [LABELS.returned]: returned = '{}',
    ...Labels
  } = service.Spec.Labels ?? {};
  const { pins = [], hostname }: ReturnRecord = JSON.parse(returned);
  const keepsName =
    hostname !== undefined && service.Spec.TaskTemplate.ContainerSpec?.Hostname === hostname;
  const constraints = constraintsOf(service.Spec);
  const spec = withConstraints(
    { ...(keepsName ? withHostname(service.Spec, undefined) : service.Spec), Labels },
    constraints.filter((one) => one !== STOP_CONSTRAINT && !pins.includes(one)),
  );
  const base = { service, name: service.Spec.Name, stack: Labels[STACK_LABEL], spec };
  const isOff = spec.Mode?.Replicated?.Replicas === 0 || constraints.includes(STOP_CONSTRAINT);
  if (isOff && record) {
    const { count, replicas, target: movedTo } = parseRecord(base.name, record);
    const mode = count !== undefined && { Mode: { Replicated: { Replicas: count } } };
    return { ...base, spec: { ...spec, ...mode }, replicas, movedTo, state: 'stopped' };
  }
  const tasks = source.tasks.filter(({ ServiceID }) => ServiceID === service.ID);
  const replicas = lastTasks(tasks).map((task) => ({
    ...replicaOf(source, spec, task),
    ...(keepsName && { hostname }),
  }));
  if (isOff) return { ...base, replicas, state: 'idle' };
  return { ...base, replicas, state: hasFinished(spec, tasks) ? 'finished' : 'live' };
}

/** For each slot, the task that last had its data. Slots that only have a history do not count beside others. */
export function lastTasks(tasks: readonly TaskObject[]): TaskObject[] {
  const slots = slotsOf(tasks);
  const wanted = slots.filter((slot) => slot.some((task) => !ENDED.includes(task.DesiredState)));
  return (wanted.length > 0 ? wanted : slots)
    .flatMap(
      (slot) =>
        slot.find(
          ({ Status, DesiredState }) => Status.State === 'running' && DesiredState === 'running',
        ) ??
        slot.find(
          ({ Status }) => Status.ContainerStatus?.ContainerID && Status.State !== 'ready',
        ) ??
        [],
    )
    .sort((a, b) => (a.Slot ?? 0) - (b.Slot ?? 0) || `${a.NodeID}`.localeCompare(`${b.NodeID}`));
}

/** The tasks of each slot, newest first. */
function slotsOf(tasks: readonly TaskObject[]): TaskObject[][] {
  const sorted = tasks.toSorted((a, b) => Date.parse(b.CreatedAt) - Date.parse(a.CreatedAt));
  return [...groupBy(sorted, (task) => `${task.Slot || task.NodeID}`).values()];
}

function hasFinished(spec: ServiceSpec, tasks: readonly TaskObject[]): boolean {
  if (!tasks.every(hasEnded)) return false;
  if (isJob(spec)) return true;
  const { Condition = 'any' } = spec.TaskTemplate.RestartPolicy ?? {};
  return (
    Condition !== 'any' &&
    tasks.length > 0 &&
    slotsOf(tasks).every(([last]) => last?.Status.State === 'complete')
  );
}

function replicaOf(
  { engines }: Pick<Source, 'engines'>,
  spec: ServiceSpec,
  task: TaskObject,
): Replica {
  const { ID: taskId, NodeID: nodeId = '', Slot: slot = 0, Status } = task;
  const container = engines
    .get(nodeId)
    ?.containers.find(({ Id }) => Id === Status.ContainerStatus?.ContainerID);
  const anonymous = (container?.Mounts ?? [])
    .filter(
      ({ Type, Destination }) => Type === 'volume' && isAnonymousData(spec, cleanPath(Destination)),
    )
    .map(({ Destination, Name }) => [cleanPath(Destination), Name]);
  return {
    slot,
    nodeId,
    taskId,
    hostname: container?.Id.slice(0, SHORT_ID_LENGTH),
    imageId: container?.ImageID,
    anonymous: Object.fromEntries(anonymous),
  };
}

function parseRecord(name: string, text: string): StopRecord {
  try {
    const record = JSON.parse(text) as StopRecord;
    const isReplica = (one: Replica) => Number.isInteger(one.slot) && one.nodeId && one.anonymous;
    if (Number.isInteger(record.count ?? 0) && record.replicas.every(isReplica)) return record;
  } catch {
    // Reported below, like a record of the wrong shape.
  }
  throw new CliError(
    `the label ${LABELS.stopped} of source service ${name} is damaged: remove it, and start the service there`,
  );
}
