import type { Command } from 'commander';
import type { EndpointPort, ServiceObject } from '../../../common/api/docker/objects.ts';
import { isCanaryActive } from '../../../common/api/workloads/service-policies.ts';
import { consecutiveRanges } from '../../../common/base/ranges.ts';
import { hasSchedule } from '../../../common/formats/cron/labels.ts';
import { filtersQuery } from '../../client/client.ts';
import { filterOption } from '../../options/parse.ts';
import type { Context } from '../../output/context.ts';
import { naturalCompare, shortId } from '../../output/human.ts';
import { type Column, LIST_FORMAT, type ListOptions, printList } from '../../output/list.ts';
import { allowListText, bindTargetsText } from '../../output/objects/ports.ts';
import { hasRoutes, routesOf } from '../../output/objects/routes.ts';
import { printTasks, type TaskListFlags } from '../../output/objects/task-list.ts';
import { printServiceWarnings, printSleeping } from '../../service/warnings.ts';

const COLUMNS: readonly Column<ServiceObject>[] = [
  { key: 'ID', header: 'ID', value: ({ ID }) => shortId(ID) },
  { key: 'Name', header: 'NAME', value: ({ Spec }) => Spec.Name },
  { key: 'Mode', header: 'MODE', value: modeOf },
  { key: 'Replicas', header: 'REPLICAS', value: replicasOf },
  { key: 'Image', header: 'IMAGE', value: imageOf },
  { key: 'Ports', header: 'PORTS', value: portsOf },
];

export function register(service: Command, context: Context): void {
  addServiceListOptions(service.command('ls'))
    .alias('list')
    .description('List services')
    .action((flags) => listServices(context, flags));
  addTaskListOptions(service.command('ps'))
    .description('List the tasks of services')
    .argument('<service...>')
    .action((names: string[], flags) => ps(context, names, flags));
}

export function addServiceListOptions(command: Command): Command {
  return command
    .option(...filterOption('id, label, mode or name'))
    .option(...LIST_FORMAT)
    .option('-q, --quiet', 'print IDs only');
}

export function addTaskListOptions(command: Command): Command {
  return command
    .option(...filterOption('id, name, node or desired-state'))
    .option(...LIST_FORMAT)
    .option('--no-resolve', 'print IDs instead of names')
    .option('--no-trunc', 'do not truncate IDs and errors')
    .option('-q, --quiet', 'print IDs only');
}

export async function listServices(
  context: Context,
  flags: ListOptions & { readonly filter: readonly string[] },
): Promise<void> {
  const query = { ...filtersQuery(flags.filter), ...(flags.quiet ? {} : { status: true }) };
  const services = await context.api.get<ServiceObject[]>('/services', query);
  services.sort((a, b) => naturalCompare(a.Spec.Name, b.Spec.Name));
  const columns = [...COLUMNS, await routesColumn(services)];
  printList(context, services, columns, flags, ({ ID }) => shortId(ID));
  if (!flags.quiet) printServiceWarnings(context, services);
}

/** Without routes, the table has Docker's columns. */
async function routesColumn(services: readonly ServiceObject[]): Promise<Column<ServiceObject>> {
  const names = new Map<string, string>();
  for (const { ID, Spec } of services) {
    if (hasRoutes(Spec)) names.set(ID, [...(await routesOf(Spec)).keys()].join(', '));
  }
  const value = ({ ID }: ServiceObject) => names.get(ID) ?? '';
  return { key: 'Routes', header: 'ROUTES', value, hidden: names.size === 0 };
}

async function ps(
  context: Context,
  names: readonly string[],
  flags: TaskListFlags & { filter: string[] },
): Promise<void> {
  const found = new Map<string, ServiceObject>();
  for (const name of names) {
    const service = await find(context, name);
    if (service) found.set(service.ID, service);
    else {
      context.err.write(`no such service: ${name}\n`);
      context.exit.code = 1;
    }
  }
  if (found.size === 0) return;
  const filters = [...flags.filter, ...[...found.keys()].map((id) => `service=${id}`)];
  await printTasks(context, filters, flags);
  if (!flags.quiet) printSleeping(context, found.values());
  printServiceWarnings(context, [...found.values()]);
}

async function find(context: Context, name: string): Promise<ServiceObject | undefined> {
  const byId = await context.api.get<ServiceObject[]>('/services', filtersQuery([`id=${name}`]));
  const byName = await context.api.get<ServiceObject[]>(
    '/services',
    filtersQuery([`name=${name}`]),
  );
  const exact = [...byId, ...byName].find(({ ID, Spec }) => ID === name || Spec.Name === name);
  return exact ?? (byId.length === 1 ? byId[0] : undefined);
}

function modeOf({ Spec: { Mode, Labels } }: ServiceObject): string {
  if (hasSchedule(Labels)) return Mode?.GlobalJob ? 'global cron' : 'cron';
  if (Mode?.Global) return 'global';
  if (Mode?.ReplicatedJob) return 'replicated job';
  return Mode?.GlobalJob ? 'global job' : 'replicated';
}

function replicasOf(service: ServiceObject): string {
  const { Spec, ServiceStatus: status, Stopped } = service;
  const counts = `${status?.RunningTasks ?? 0}/${status?.DesiredTasks ?? 0}`;
  if (Stopped) return `0/${Spec.Mode?.Replicated?.Replicas ?? 0} (stopped)`;
  const most = Spec.TaskTemplate.Placement?.MaxReplicas;
  if (hasSchedule(Spec.Labels)) return `${status?.RunningTasks ?? 0} running`;
  if (Spec.Mode?.GlobalJob) {
    const completed = status?.CompletedTasks ?? 0;
    return `${counts} (${completed}/${completed + (status?.DesiredTasks ?? 0)} completed)`;
  }
  if (Spec.Mode?.ReplicatedJob) {
    const total = Spec.Mode.ReplicatedJob.TotalCompletions ?? 0;
    return `${counts} (${status?.CompletedTasks ?? 0}/${total} completed)`;
  }
  const notes = [
    ...(status?.CompletedTasks ? [`${status.CompletedTasks} completed`] : []),
    ...policyNotes(service),
    ...(most ? [`max ${most} per node`] : []),
  ];
  return notes.length > 0 ? `${counts} (${notes.join(', ')})` : counts;
}

function policyNotes({
  Sleeping,
  AutoscaleStatus: range,
  CanaryStatus: canary,
}: ServiceObject): string[] {
  return [
    ...(Sleeping ? ['sleeping'] : []),
    ...(range ? [`autoscale ${range.Min}-${range.Max}`] : []),
    ...(canary && isCanaryActive(canary) ? [`canary ${canary.Share}%`] : []),
    ...(canary?.Phase === 'awaiting_promotion' ? ['awaiting promotion'] : []),
  ];
}

function imageOf({ Spec }: ServiceObject): string {
  return (Spec.TaskTemplate.ContainerSpec?.Image ?? '').replace(/@sha256:[0-9a-f]+$/, '');
}

/** Ingress ports, with consecutive ports collapsed into ranges. */
function portsOf({ Endpoint }: ServiceObject): string {
  const ports = (Endpoint?.Ports ?? []).filter((port) => port.PublishMode === 'ingress');
  const sorted = [...ports].sort(
    (a, b) => naturalCompare(a.Protocol, b.Protocol) || published(a) - published(b),
  );
  return consecutiveRanges(sorted, follows).map(describeRun).join(', ');
}

const published = (port: EndpointPort) => port.PublishedPort ?? 0;

function follows(last: EndpointPort, port: EndpointPort): boolean {
  return (
    last.Protocol === port.Protocol &&
    published(port) === published(last) + 1 &&
    port.TargetPort === last.TargetPort + 1 &&
    bindTargetsText(port).join() === bindTargetsText(last).join() &&
    port.Allow?.join() === last.Allow?.join()
  );
}

function describeRun(run: readonly EndpointPort[]): string {
  const first = run[0] as EndpointPort;
  const last = run.at(-1) as EndpointPort;
  const span = (from: number, to: number) => (from === to ? `${from}` : `${from}-${to}`);
  const outside = span(published(first), published(last));
  const inside = `${span(first.TargetPort, last.TargetPort)}/${first.Protocol}`;
  return bindTargetsText(first)
    .map((place) => `${place}:${outside}->${inside}${allowListText(first)}`)
    .join(', ');
}
