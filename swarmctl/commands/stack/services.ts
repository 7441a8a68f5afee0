import type { Command } from 'commander';
import { PRE_START_LABEL } from '../../../common/api/stacks/stack.ts';
import { MAIN_CONTAINER } from '../../../common/workloads/options/sidecars.ts';
import { CliError } from '../../base/cli-error.ts';
import { stackLogs } from '../../monitor/logs/stack-logs.ts';
import { aliasFlag, refuseFlag } from '../../options/docker-flags.ts';
import { type Context, print } from '../../output/context.ts';
import type { ListOptions } from '../../output/list.ts';
import { printTasks, type TaskListFlags } from '../../output/objects/task-list.ts';
import { printServiceWarnings, printSleeping } from '../../service/warnings.ts';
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
import { addServiceListOptions, addTaskListOptions, listServices } from '../service/list.ts';
import { addLogsOptions } from '../service/logs.ts';

interface Filtered {
  readonly filter: readonly string[];
}

export function register(stack: Command, context: Context): void {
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
