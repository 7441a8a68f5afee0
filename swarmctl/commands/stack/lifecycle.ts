import type { Command } from 'commander';
import { SERVICE_ACTIONS, type ServiceAction } from '../../../common/api/stacks/commands.ts';
import { escapeLine } from '../../../common/base/escape.ts';
import { CliError } from '../../base/cli-error.ts';
import { refuseFlag } from '../../options/docker-flags.ts';
import { type Context, print } from '../../output/context.ts';
import { waitForRoutes } from '../../service/route-wait.ts';
import { watchSite } from '../../service/site.ts';
import { parseTimeout } from '../../stack/deploy/apply.ts';
import { applyActions, fetchMembers, serviceKey, type WaitFlags } from '../../stack/lifecycle.ts';
import { isStopped, planActions } from '../../stack/lifecycle-plan.ts';
import { requireMember } from '../../stack/members.ts';
import {
  addProjectOptions,
  type ProjectFlags,
  projectStack,
  SERVICES_ARGUMENT,
} from '../../stack/project.ts';
import { warnOfUndeployed } from '../../stack/undeployed.ts';

interface Flags extends ProjectFlags, WaitFlags {
  readonly deps?: boolean;
  readonly dryRun?: boolean;
}

const DESCRIPTIONS: Readonly<Record<ServiceAction, string>> = {
  stop: 'Stop services, and keep their replica counts, addresses and data',
  start: 'Start stopped services and their dependencies, and wait until they serve',
  restart: 'Replace the tasks of services in a rolling update, and wait until they serve',
};

export function register(stack: Command, context: Context): void {
  for (const action of SERVICE_ACTIONS) {
    const command = stack
      .command(action)
      .description(DESCRIPTIONS[action])
      .argument(...SERVICES_ARGUMENT)
      .option('--dry-run', 'print the services, and change nothing')
      .option('-q, --quiet', 'print only warnings and errors')
      .option(
        '--wait-timeout <duration>',
        'how long to wait without progress (default: 5m)',
        parseTimeout,
      );
    if (action !== 'stop') command.option('--no-deps', 'act only on the named services');
    if (action === 'start') command.option('--wait', 'wait until they serve (the default)');
    else
      refuseFlag(
        command,
        '-t, --timeout <seconds>',
        "a task's timeout is part of its spec: set stop_grace_period",
      );
    addProjectOptions(command).action((words: string[], flags: Flags) =>
      act(context, action, words, flags),
    );
  }
}

async function act(
  context: Context,
  action: ServiceAction,
  words: readonly string[],
  flags: Flags,
): Promise<void> {
  const stack = await projectStack(context, flags);
  const named = words.map((word) => serviceKey(stack, word));
  for (const word of action === 'stop' ? words : []) {
    const { Key, Sidecar } = requireMember(stack, word);
    if (Sidecar && !words.includes(Key))
      throw new CliError(`${word} is a sidecar, and stops only with its service: name ${Key}`);
  }
  const all = await fetchMembers(context, stack.Name);
  const actions = planActions(action, all, named, flags.deps);
  for (const { Key, RestartRefusal } of all)
    if (RestartRefusal && actions.get(Key) === 'restart')
      throw new CliError(escapeLine(`${RestartRefusal} No service was restarted.`));
  if (action !== 'stop') {
    const keys = all
      .filter((one) => actions.has(one.Key) && (action === 'restart' || isStopped(one)))
      .map(({ Key }) => Key);
    await warnOfUndeployed(context, flags, { stack: stack.Name, keys, extent: 'files' });
  }
  if (flags.dryRun) {
    for (const [key, planned] of actions) print(context, `Would ${planned} ${key}`);
    return;
  }
  const confirmSite = await watchSite(context, action === 'stop' ? {} : { stack: stack.Name });
  const members = await applyActions(context, stack.Name, actions, flags);
  if (action === 'stop') return;
  const running = new Set(members.filter(({ Desired }) => Desired > 0).map(({ ID }) => ID));
  await waitForRoutes(context, {
    filters: [`stack=${stack.Name}`],
    outcome: 'The services keep running.',
    quiet: true,
    isRequired: ({ ServiceID }) => running.has(ServiceID),
    isScaledToZero: ({ ServiceID }) => !running.has(ServiceID),
  });
  await confirmSite({ done: 'the services run', isRepair: true, quiet: flags.quiet });
}
