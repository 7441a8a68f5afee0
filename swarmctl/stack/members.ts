/** Resolves the short names of a stack's services to services, tasks and containers. */
import { Option } from 'commander';
import type { ServiceObject, TaskObject } from '../../common/api/docker/objects.ts';
import type { StackObject, StackServiceStatus } from '../../common/api/stacks/stack.ts';
import { CliError } from '../base/cli-error.ts';
import { filtersQuery, ignoreNotFound } from '../client/client.ts';
import { parseCount } from '../options/parse.ts';
import type { Context } from '../output/context.ts';
import { escapeLine } from '../output/text-output.ts';
import { sleepingText } from '../service/warnings.ts';

export function indexOption(): Option {
  const help = 'the replica, by its number in "stack ps"';
  return new Option('--index <number>', help).argParser(parseCount);
}

/** A service. For the name of a sidecar, it is the main service, with `Sidecar` set. */
export type Member = StackServiceStatus & { readonly Sidecar?: string };

/** By its name in the Compose file, or else by its full name. */
export function findMember({ Services }: StackObject, word: string): Member | undefined {
  const Sidecar = word.replaceAll('.', '-');
  const main = Services.find(({ Sidecars }) => Sidecars?.includes(Sidecar));
  if (main) return { ...main, Sidecar };
  return Services.find(({ Key }) => Key === word) ?? Services.find(({ Name }) => Name === word);
}

/** Each service, followed by its sidecars. */
export function allMembers({ Services }: StackObject): Member[] {
  return Services.flatMap((one) => [
    one,
    ...(one.Sidecars ?? []).map((Sidecar) => ({ ...one, Sidecar })),
  ]);
}

export function requireMember(stack: StackObject, word: string): Member {
  const member = findMember(stack, word);
  if (member) return member;
  throw new CliError(unknownMemberText(stack, word));
}

export function unknownMemberText(stack: StackObject, word: string): string {
  const known = allMembers(stack)
    .map(({ Key, Sidecar }) => Sidecar ?? Key)
    .join(', ');
  return escapeLine(`stack ${stack.Name} has no service ${word}; it has ${known}`);
}

/** The tasks whose containers run, healthy and stable ones first. `index` is a slot, or counts the nodes of a global service. */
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
  const rank = ({ Status, CanaryID }: TaskObject) =>
    (Status.State === 'running' ? 0 : 2) + (CanaryID ? 1 : 0);
  const [first, ...others] = matches.sort((a, b) => rank(a) - rank(b));
  if (first) return [first, ...others];
  const service = ID
    ? await context.api.get<ServiceObject>(`/services/${ID}`).catch(ignoreNotFound)
    : undefined;
  if (service?.Sleeping) throw new CliError(sleepingText(service));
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
  const member = requireMember(stack, word);
  const ids = (await runningTasks(context, member, index)).flatMap(
    ({ Status: { ContainerStatus: main } }) => {
      const container = member.Sidecar
        ? main?.Sidecars?.find(({ Name }) => Name === member.Sidecar)
        : main;
      return container?.ContainerID ?? [];
    },
  );
  if (ids.length > 0) return ids;
  throw new CliError(`no running task has the sidecar ${word}: see "swarmctl why ${member.Name}"`);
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
