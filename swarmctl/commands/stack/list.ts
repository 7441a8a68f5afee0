import type { Command } from 'commander';
import { PRE_START_LABEL, type StackObject } from '../../../common/docker/api-stack.ts';
import { splitPair } from '../../../common/text.ts';
import { CliError } from '../../cli-error.ts';
import { type Context, forEachName } from '../../context.ts';
import { collect } from '../../options/parse.ts';
import { ago, naturalCompare } from '../../output/human.ts';
import { type Column, LIST_FORMAT, type ListOptions, printList } from '../../output/list.ts';
import { printTasks, type TaskListFlags } from '../../output/task-list.ts';
import { printServiceWarnings } from '../../service/warnings.ts';
import { stackFilter, stackPath, stackServices } from '../../stack/api.ts';
import { addLogsOptions, type LogsFlags, logs } from '../service/logs.ts';
import { addServiceListOptions, addTaskListOptions, listServices } from '../service/service.ts';

interface Filtered {
  readonly filter: readonly string[];
}

const COLUMNS: readonly Column<StackObject>[] = [
  { key: 'Name', header: 'NAME', value: ({ Name }) => Name },
  { key: 'Services', header: 'SERVICES', value: ({ Services }) => `${Services.length}` },
  { key: 'State', header: 'STATE', value: ({ State }) => State },
  { key: 'Revision', header: 'REVISION', value: ({ Revision }) => `${Revision || ''}` },
  {
    key: 'UpdatedAt',
    header: 'UPDATED',
    value: ({ UpdatedAt }) => (UpdatedAt ? ago(UpdatedAt, Date.now()) : ''),
  },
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
  addServiceListOptions(stack.command('services'))
    .description('List the services of a stack')
    .argument('<stack>')
    .action(async (name: string, flags: ListOptions & Filtered) => {
      await context.api.get(stackPath(name));
      await listServices(context, { ...flags, filter: [...flags.filter, stackFilter(name)] });
    });
  addTaskListOptions(stack.command('ps'))
    .description('List the tasks of a stack')
    .argument('<stack>')
    .action((name: string, flags) => ps(context, name, flags));
  addLogsOptions(stack.command('logs'))
    .description("Print the logs of a stack's services, from all nodes")
    .argument('<stack>')
    .argument('[service...]', 'names as in the Compose file (default: all)')
    .action((name: string, keys: string[], flags) => printLogs(context, name, keys, flags));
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
  printList(context, stacks, COLUMNS, flags, ({ Name }) => Name);
}

async function ps(context: Context, name: string, flags: TaskListFlags & Filtered): Promise<void> {
  const [services] = await Promise.all([
    stackServices(context, name),
    context.api.get(stackPath(name)),
  ]);
  await printTasks(context, [...flags.filter, stackFilter(name)], flags);
  if (!flags.quiet) printServiceWarnings(context, services);
}

async function printLogs(
  context: Context,
  name: string,
  keys: readonly string[],
  flags: LogsFlags,
): Promise<void> {
  const [services, stack] = await Promise.all([
    stackServices(context, name),
    context.api.get<StackObject>(stackPath(name)),
  ]);
  const wanted = keys.map((key) => {
    const found = stack.Services.find(({ Key, Name }) => key === Key || key === Name);
    if (found) return found.Name;
    const known = stack.Services.map(({ Key }) => Key).join(', ');
    throw new CliError(`stack ${name} has no service ${key}; it has ${known}`);
  });
  const names = services
    .map(({ Spec }) => ({ name: Spec.Name, owner: Spec.Labels?.[PRE_START_LABEL] ?? Spec.Name }))
    .filter(({ owner }) => keys.length === 0 || wanted.includes(owner))
    .map((service) => service.name)
    .sort(naturalCompare);
  const print = (some: readonly string[]) =>
    forEachName(context, some, (service) => logs(context, service, flags));
  await (flags.follow ? Promise.all(names.map((service) => print([service]))) : print(names));
}
