import type { NodeObject, ServiceObject, TaskObject } from '../../../common/api/docker/objects.ts';
import { capitalize } from '../../../common/base/text.ts';
import {
  MAIN_CONTAINER,
  sidecarContainerName,
} from '../../../common/workloads/options/sidecars.ts';
import { filtersQuery, ignoreNotFound } from '../../client/client.ts';
import type { Context } from '../context.ts';
import { ago, ellipsis, naturalCompare, shortId } from '../human.ts';
import { type Column, printList } from '../list.ts';
import { bindTargetsText } from './ports.ts';
import { nodeName, pullProgressNote, pullProgressOf } from './preparing.ts';
import { printVolumeNotes } from './volume-notes.ts';

export interface TaskListFlags {
  readonly format?: string;
  readonly quiet?: boolean;
  readonly resolve: boolean;
  readonly trunc: boolean;
}

interface TaskRow {
  readonly task: TaskObject;
  readonly name: string;
  readonly node: string;
  /** Pull progress such as `(212 of 480 MB, from worker-2)`, or empty. */
  readonly arrival: string;
  /** An older task in the same slot as the previous row. */
  readonly older: boolean;
}

/** Lists containers instead of tasks: those of the returned names, or all for undefined. */
type ContainerFilter = (serviceId: string | undefined) => readonly string[] | undefined;

const ERROR_LENGTH = 30;

/** Prints the matching tasks for `service ps` and `node ps`: by slot, newest first. */
export async function printTasks(
  context: Context,
  filters: readonly string[],
  flags: TaskListFlags,
  containersOf?: ContainerFilter,
) {
  const tasks = await context.api.get<TaskObject[]>('/tasks', filtersQuery(filters));
  const names = await nameLookup(context, flags.resolve ? tasks : []);
  const sorted = tasks
    .map((task) => ({
      task,
      name: taskName(task, names.service),
      node: names.node(task.NodeID ?? ''),
      arrival: pullProgressNote(task, names.node),
    }))
    .flatMap((row) => (containersOf && !flags.quiet ? containerRows(row, containersOf) : row))
    .sort(
      (a, b) =>
        naturalCompare(a.name, b.name) || canaryLast(a.task, b.task) || newestFirst(a.task, b.task),
    );
  const rows = sorted.map((row, i) => ({
    ...row,
    older: i > 0 && sorted[i - 1]?.name === row.name && !isLiveCanary(row.task),
  }));
  const id = ({ task }: TaskRow) => (flags.trunc && !flags.quiet ? shortId(task.ID) : task.ID);
  printList(context, rows, columns(flags, id), flags, id);
  if (!flags.quiet) printVolumeNotes(context, rows);
}

function containerRows(row: Omit<TaskRow, 'older'>, containersOf: ContainerFilter): (typeof row)[] {
  const { task } = row;
  const isShown = (name: string) => containersOf(task.ServiceID)?.includes(name) ?? true;
  const sidecars = (task.Spec.Sidecars ?? [])
    .filter(({ Name }) => isShown(Name))
    .map((Spec) => {
      const { State, ContainerStatus } = task.Status;
      const exitCode = ContainerStatus?.Sidecars?.find(({ Name }) => Name === Spec.Name)?.ExitCode;
      const Status = {
        ...task.Status,
        State: State === 'running' && exitCode === 0 ? 'complete' : State,
      };
      return {
        ...row,
        name: sidecarContainerName(row.name, Spec.Name),
        task: { ...task, Spec, Status },
      };
    });
  return isShown(MAIN_CONTAINER) ? [row, ...sidecars] : sidecars;
}

function columns(flags: TaskListFlags, id: (row: TaskRow) => string): Column<TaskRow>[] {
  const now = Date.now();
  return [
    { key: 'ID', header: 'ID', value: id },
    {
      key: 'Name',
      header: 'NAME',
      value: (row) => (flags.format ? row.name : nameCell(row)),
    },
    { key: 'Image', header: 'IMAGE', value: ({ task }) => imageOf(task, flags.trunc) },
    { key: 'Node', header: 'NODE', value: ({ node }) => node },
    {
      key: 'DesiredState',
      header: 'DESIRED STATE',
      value: ({ task }) => capitalize(task.DesiredState),
    },
    {
      key: 'CurrentState',
      header: 'CURRENT STATE',
      value: ({ task, arrival }) => {
        const since = ago(task.Status.Timestamp, now).toLowerCase();
        return [capitalize(task.Status.State), arrival, since].filter(Boolean).join(' ');
      },
    },
    { key: 'Error', header: 'ERROR', value: ({ task }) => errorOf(task, flags.trunc) },
    { key: 'Ports', header: 'PORTS', value: ({ task }) => portsOf(task) },
  ];
}

function nameCell({ name, older, task }: TaskRow): string {
  return `${older ? ' \\_ ' : ''}${name}${task.CanaryID ? ' (canary)' : ''}`;
}

interface Names {
  readonly service: (id: string) => string;
  readonly node: (id: string) => string;
}

/** An ID that none of `tasks` has stands for itself. */
async function nameLookup(context: Context, tasks: readonly TaskObject[]): Promise<Names> {
  const services = new Map<string, string>();
  const nodes = new Map<string, string>();
  const different = (ids: readonly (string | undefined)[]) =>
    [...new Set(ids)].filter((id): id is string => Boolean(id));
  const nodeIds = tasks.flatMap((task) => [task.NodeID, pullProgressOf(task)?.from]);
  await Promise.all([
    ...different(tasks.map(({ ServiceID }) => ServiceID)).map(async (id) => {
      const service = await context.api.get<ServiceObject>(`/services/${id}`).catch(ignoreNotFound);
      services.set(id, service?.Spec.Name ?? id);
    }),
    ...different(nodeIds).map(async (id) => {
      const node = await context.api.get<NodeObject>(`/nodes/${id}`).catch(ignoreNotFound);
      nodes.set(id, node ? nodeName(node) : id);
    }),
  ]);
  return { service: (id) => services.get(id) ?? id, node: (id) => nodes.get(id) ?? id };
}

function taskName(task: TaskObject, service: (id: string) => string): string {
  if (!task.ServiceID) return task.ID;
  return `${service(task.ServiceID)}.${task.Slot || task.NodeID || task.ID}`;
}

/** It runs beside the slot's task, and has not replaced it. */
function isLiveCanary({ CanaryID, DesiredState }: TaskObject): boolean {
  return Boolean(CanaryID) && (DesiredState === 'running' || DesiredState === 'ready');
}

function canaryLast(a: TaskObject, b: TaskObject): number {
  return Number(Boolean(a.CanaryID)) - Number(Boolean(b.CanaryID));
}

function newestFirst(a: TaskObject, b: TaskObject): number {
  return Date.parse(b.CreatedAt) - Date.parse(a.CreatedAt);
}

function imageOf(task: TaskObject, trunc: boolean): string {
  const image = task.Spec.ContainerSpec?.Image ?? '';
  return trunc ? image.replace(/@sha256:[0-9a-f]+$/, '') : image;
}

function errorOf({ Status }: TaskObject, trunc: boolean): string {
  if (!Status.Err) return '';
  return `"${trunc ? ellipsis(Status.Err, ERROR_LENGTH) : Status.Err}"`;
}

function portsOf({ Status }: TaskObject): string {
  const ports = Status.PortStatus?.Ports ?? [];
  return ports
    .flatMap((port) =>
      bindTargetsText(port).map((place) => {
        return `${place}:${port.PublishedPort}->${port.TargetPort}/${port.Protocol}`;
      }),
    )
    .join(',');
}
