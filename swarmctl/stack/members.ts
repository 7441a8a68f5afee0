/** Resolves the short names of a stack's services to services, tasks and containers. */
import { Option } from 'commander';
import type { StackObject, StackServiceStatus } from '../../common/docker/api-stack.ts';
import type { TaskObject } from '../../common/docker/api-types.ts';
import { CliError } from '../cli-error.ts';
import { filtersQuery } from '../client.ts';
import type { Context } from '../context.ts';
import { parseCount } from '../options/parse.ts';
import { escapeLine } from '../output/text-output.ts';

export function indexOption(): Option {
  const help = 'the replica, by its number in "stack ps"';
  return new Option('--index <number>', help).argParser(parseCount);
}

/** By its name in the Compose file, or else by its full name. */
export function findMember(
  { Services }: StackObject,
  word: string,
): StackServiceStatus | undefined {
  return Services.find(({ Key }) => Key === word) ?? Services.find(({ Name }) => Name === word);
}

export function requireMember(stack: StackObject, word: string): StackServiceStatus {
  const member = findMember(stack, word);
  if (member) return member;
  const known = stack.Services.map(({ Key }) => Key).join(', ');
  throw new CliError(escapeLine(`stack ${stack.Name} has no service ${word}; it has ${known}`));
}

/** The tasks whose containers run, healthy ones first. `index` is a slot, or counts the nodes of a global service. */
export async function runningTasks(
  context: Pick<Context, 'api'>,
  { ID, Name }: Pick<StackServiceStatus, 'ID' | 'Name'>,
  index?: number,
): Promise<[TaskObject, ...TaskObject[]]> {
  const all = ID
    ? await context.api.get<TaskObject[]>('/tasks', filtersQuery([`service=${ID}`]))
    : [];
  const tasks = all.filter(hasProcess).sort(bySlot);
  const numberOf = (task: TaskObject) => task.Slot || tasks.indexOf(task) + 1;
  const matches = tasks.filter((task) => !index || numberOf(task) === index);
  const rank = ({ Status }: TaskObject) => (Status.State === 'running' ? 0 : 1);
  const [first, ...others] = matches.sort((a, b) => rank(a) - rank(b));
  if (first) return [first, ...others];
  throw new CliError(
    tasks.length > 0
      ? `service ${Name} has no running replica ${index}; it has ${tasks.map(numberOf).join(', ')}`
      : `service ${Name} has no running task: see "swarmctl why ${Name}"`,
  );
}

/** The IDs of a service's running containers, for the cluster API. Never empty. */
export async function memberContainers(
  context: Context,
  stack: StackObject,
  word: string,
  index?: number,
): Promise<string[]> {
  const tasks = await runningTasks(context, requireMember(stack, word), index);
  return tasks.map(({ Status }) => Status.ContainerStatus?.ContainerID ?? '');
}

/** A context whose API reaches the containers of all nodes. */
export async function onAllNodes(context: Context): Promise<Context> {
  return Object.create(context, { api: { value: await context.api.ofCluster() } });
}

export function hasProcess({ DesiredState, Status }: TaskObject): boolean {
  return (
    ['running', 'complete'].includes(DesiredState) &&
    ['starting', 'running'].includes(Status.State) &&
    Boolean(Status.ContainerStatus?.ContainerID)
  );
}

function bySlot(a: TaskObject, b: TaskObject): number {
  return (a.Slot ?? 0) - (b.Slot ?? 0) || (a.NodeID ?? '').localeCompare(b.NodeID ?? '');
}
