import type { Command } from 'commander';
import { PRE_START_LABEL, type StackObject } from '../../../common/docker/api-stack.ts';
import { MAIN_CONTAINER } from '../../../common/docker/sidecars.ts';
import { splitPair } from '../../../common/text.ts';
import { CliError } from '../../cli-error.ts';
import { type Context, print } from '../../context.ts';
import { stackLogs } from '../../logs/stack-logs.ts';
import { aliasFlag, refuseFlag } from '../../options/docker-flags.ts';
import { collect } from '../../options/parse.ts';
import { ago, naturalCompare } from '../../output/human.ts';
import { type Column, LIST_FORMAT, type ListOptions, printList } from '../../output/list.ts';
import { printTasks, type TaskListFlags } from '../../output/task-list.ts';
import { fetchDiagnosis } from '../../service/findings.ts';
import { printSleeping } from '../../service/sleeping.ts';
import { printServiceWarnings } from '../../service/warnings.ts';
import { stackFilter, stackPath, stackServices } from '../../stack/api.ts';
import { allMembers, requireMember } from '../../stack/members.ts';
import {
  addLeadingProjectOptions,
  addProjectOptions,
  type ProjectFlags,
  projectName,
  SERVICES_ARGUMENT,
  STACK_ARGUMENT,
  splitStack,
} from '../../stack/project.ts';
import { addLogsOptions } from '../service/logs.ts';
import { addServiceListOptions, addTaskListOptions, listServices } from '../service/service.ts';

interface Filtered {
  readonly filter: readonly string[];
}

interface Row extends StackObject {
  /** Empty if the daemon gives no verdicts. */
  readonly Health: string;
}

const COLUMNS: readonly Column<Row>[] = [
  { key: 'Name', header: 'NAME', value: ({ Name }) => Name },
  { key: 'Services', header: 'SERVICES', value: ({ Services }) => `${Services.length}` },
  { key: 'State', header: 'STATE', value: ({ State }) => State },
  { key: 'Revision', header: 'REVISION', value: ({ Revision }) => `${Revision || ''}` },
  {
    key: 'UpdatedAt',
    header: 'UPDATED',
    value: ({ UpdatedAt }) => (UpdatedAt ? ago(UpdatedAt, Date.now()) : ''),
  },
  { key: 'Health', header: 'HEALTH', value: ({ Health }) => Health },
  { key: 'Message', header: 'MESSAGE', value: ({ Message = '' }) => Message, hidden: true },
];

const FILTERS = new Map<string, (stack: StackObject, value: string) => boolean>([
  ['name', ({ Name }, value) => Name.startsWith(value)],
  ['state', ({ State }, value) => State === value],
]);

export function register(stack: Command, context: Context): void {
  stack
    .command('ls')
    .alias('list')
    .description('List stacks')
    .option('-f, --filter <key=value>', 'filter by name or state', collect, [])
    .option(...LIST_FORMAT)
    .option('-q, --quiet', 'print names only')
    .action((flags) => list(context, flags));
  addProjectOptions(addServiceListOptions(stack.command('services')))
    .description('List the services of a stack')
    .argument(...STACK_ARGUMENT)
    .action(async (given: string | undefined, flags: ListOptions & Filtered & ProjectFlags) => {
      const name = given ?? (await projectName(context, flags));
      await context.api.get(stackPath(name));
      await listServices(context, { ...flags, filter: [...flags.filter, stackFilter(name)] });
    });
  const psCommand = addProjectOptions(addTaskListOptions(stack.command('ps')))
    .description('List the tasks of a stack')
    .argument(...STACK_ARGUMENT)
    .argument(...SERVICES_ARGUMENT)
    .option('-a, --all', 'include the tasks that have ended (the default)')
    .option('--services', 'print the names of the services only')
    .action((_name, _keys, flags, { args }: Command) => ps(context, args, flags));
  refuseFlag(psCommand, '--status <state>', 'use --filter desired-state=running or =shutdown');
  refuseFlag(psCommand, '--orphans <bool>', 'name the services to list', ['true']);
  const logsCommand = addProjectOptions(addLogsOptions(stack.command('logs')))
    .description("Print the logs of a stack's services by time, with those of removed tasks")
    .argument(...STACK_ARGUMENT)
    .argument('[service...]', 'names as in the Compose file (default: all), or the ID of one task')
    .option('--no-color', 'add no colours (the default)')
    .action((_name, _keys, flags, { args }: Command) => stackLogs(context, args, flags));
  aliasFlag(logsCommand, '--no-log-prefix', '--raw');
  refuseFlag(logsCommand, '--index <number>', 'pass the ID of the task to "swarmctl service logs"');
  // An option before the command loads all commands, so one module can add these.
  addLeadingProjectOptions(stack);
}

async function list(context: Context, flags: ListOptions & Filtered): Promise<void> {
  const pairs = flags.filter.map(splitPair);
  const unknown = pairs.find(([key]) => !FILTERS.has(key));
  if (unknown) throw new CliError(`invalid filter "${unknown[0]}": use name or state`);
  // As in Docker's lists, each key must match, with any of its values.
  const matches = (stack: StackObject) =>
    pairs.every(([key]) =>
      pairs.some(([other, value]) => other === key && FILTERS.get(key)?.(stack, value)),
    );
  const stacks = (await context.api.get<StackObject[]>('/stacks')).filter(matches);
  stacks.sort((a, b) => naturalCompare(a.Name, b.Name));
  const showsHealth = stacks.length > 0 && !(flags.quiet && !flags.format);
  const { parts } = (showsHealth && (await fetchDiagnosis(context.api))) || {};
  const verdictOf = (name: string) =>
    parts?.find(({ object }) => object.type === 'stack' && object.name === name)?.verdict;
  const rows = stacks.map((stack) => ({
    ...stack,
    Health: parts ? (verdictOf(stack.Name) ?? 'healthy') : '',
  }));
  printList(context, rows, COLUMNS, flags, ({ Name }) => Name);
}

/** The services that `[STACK] [SERVICE...]` selects, with their pre-start steps. */
async function select(context: Context, words: readonly string[], flags: ProjectFlags) {
  const { stack, rest } = await splitStack(context, words, flags);
  const isAll = rest.length === 0;
  const members = isAll ? allMembers(stack) : rest.map((word) => requireMember(stack, word));
  const services = (await stackServices(context, stack.Name)).filter(({ Spec }) => {
    const owner = Spec.Labels?.[PRE_START_LABEL] ?? Spec.Name;
    return isAll || members.some(({ Name }) => Name === owner);
  });
  const containersOf = (id: string | undefined) => {
    const named = isAll ? [] : members.filter(({ ID, Sidecars }) => ID === id && Sidecars);
    return named.length > 0 ? named.map(({ Sidecar }) => Sidecar ?? MAIN_CONTAINER) : undefined;
  };
  return { stack, members, services, isAll, containersOf };
}

async function ps(
  context: Context,
  words: readonly string[],
  flags: TaskListFlags & Filtered & ProjectFlags & { readonly services?: boolean },
): Promise<void> {
  const { stack, members, services, isAll, containersOf } = await select(context, words, flags);
  if (flags.services) {
    if (flags.filter.length > 0) throw new CliError('--services and --filter conflict: omit one');
    for (const { Key, Sidecar } of members) print(context, Sidecar ?? Key);
    return;
  }
  const scope = isAll ? [stackFilter(stack.Name)] : services.map(({ ID }) => `service=${ID}`);
  if (scope.length > 0) await printTasks(context, [...flags.filter, ...scope], flags, containersOf);
  if (flags.quiet) return;
  printSleeping(context, services);
  printServiceWarnings(context, services);
}
