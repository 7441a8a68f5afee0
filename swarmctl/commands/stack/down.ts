import type { Command } from 'commander';
import type { StackVolume, VolumeOutcome } from '../../../common/api/stacks/commands.ts';
import { STACK_COMMAND_LIMITS as LIMITS } from '../../../common/limits/stack-commands.ts';
import { CliError } from '../../base/cli-error.ts';
import { composeExternalVolumes } from '../../compose/index.ts';
import { refuseFlag } from '../../options/docker-flags.ts';
import { confirm } from '../../options/prompt.ts';
import { type Context, forEachName } from '../../output/context.ts';
import { escapeLine } from '../../output/text-output.ts';
import { explainOldDaemon, findStack, stackPath } from '../../stack/api.ts';
import { findMember } from '../../stack/members.ts';
import { removeMigration } from '../../stack/migration-store.ts';
import {
  addProjectOptions,
  findProjectStack,
  namesProject,
  type ProjectFlags,
  projectName,
} from '../../stack/project.ts';
import { type RemoveFlags, removeStack } from './remove.ts';

interface DownFlags extends ProjectFlags, RemoveFlags {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

export function register(stack: Command, context: Context): void {
  const command = stack
    .command('down')
    .description("Remove the project's stack, and with --volumes its data")
    .argument('[stack...]', "default: the project's")
    .option('-d, --detach', 'return without waiting')
    .option('--dry-run', 'print what would be removed, and change nothing')
    .option('--remove-orphans', 'also remove services that the project no longer has (the default)')
    .option(
      '-v, --volumes',
      "delete the stack's own volumes and their standby copies, on all nodes",
    )
    .option('-y, --yes', 'do not ask for confirmation');
  refuseFlag(
    command,
    '--rmi <type>',
    'stacks share images; use "swarmctl --cluster image prune -a"',
  );
  refuseFlag(
    command,
    '-t, --timeout <seconds>',
    "a task's timeout is part of its spec: set stop_grace_period",
  );
  addProjectOptions(command).action(async (words: string[], flags: DownFlags) => {
    if (flags.volumes && flags.detach)
      throw new CliError('--volumes and --detach conflict: omit one');
    if (words.length === 0) return down(context, await projectName(context, flags), flags);
    await refuseServiceNames(context, words, flags);
    return forEachName(context, words, (name) => down(context, name, flags));
  });
}

/** In Compose, `down db` means one service. Here it would remove another stack. */
async function refuseServiceNames(
  context: Context,
  words: readonly string[],
  flags: DownFlags,
): Promise<void> {
  if (namesProject(flags))
    throw new CliError(
      'stack down removes whole stacks: name one as an argument, or with an option',
    );
  const stack = await findProjectStack(context, flags);
  const word = words.find(
    (one) => stack && findMember(stack, one) && (flags.volumes || one !== stack.Name),
  );
  if (word === undefined) return;
  // Scripts for 0.2.0 use `down` as an alias of `rm`.
  if (!flags.volumes && !context.input.isTTY && (await findStack(context, word))) return;
  throw new CliError(
    `${word} is a service of stack ${stack?.Name}, and stack down removes whole stacks. ` +
      `Stop the service with "swarmctl stack stop ${word}", or remove a stack of that name with "swarmctl stack down -p ${word}".`,
  );
}

async function down(context: Context, name: string, flags: DownFlags): Promise<void> {
  const say = (text: string) => context.err.write(`${escapeLine(text)}\n`);
  const stack = await findStack(context, name);
  const volumes = flags.volumes ? await listVolumes(context, name, flags) : [];
  const doomed = volumes.filter(({ Kept }) => !Kept);
  for (const { Name, Kept } of volumes) if (Kept) say(`Volume ${Name} is kept: ${Kept}.`);
  if (doomed.length > 0)
    say(`These volumes of stack ${name} will be deleted. Their backups are kept.`);
  for (const { Name, Nodes, StandbyNodes } of doomed) {
    const standby =
      StandbyNodes.length > 0 ? `, with its standby copy on ${StandbyNodes.join(', ')}` : '';
    if (standby && Nodes.length === 0)
      say(`  the standby copy of ${Name} on ${StandbyNodes.join(', ')}`);
    else say(`  ${Name} on ${Nodes.join(', ') || 'a removed node'}${standby}`);
  }
  if (flags.dryRun) {
    if (stack)
      say(`Would remove stack ${name}: ${stack.Services.map(({ Key }) => Key).join(', ')}`);
    return;
  }
  if (doomed.length > 0 && context.input.isTTY) await confirm(context, flags);
  if (stack || doomed.length === 0) await removeStack(context, name, flags);
  let isDataLeft = !(await deleteVolumes(context, name, doomed));
  if (doomed.some(({ StandbyNodes }) => StandbyNodes.length > 0)) {
    const late = formerStandbys(volumes, await listVolumes(context, name, flags));
    if (!(await deleteVolumes(context, name, late))) isDataLeft = true;
  }
  if (isDataLeft) context.exit.code = 1;
  else if (flags.volumes) await removeMigration(context.api, name);
}

/** The standby copies that the prompt named, and that have become kept volumes since. */
function formerStandbys(
  before: readonly StackVolume[],
  after: readonly StackVolume[],
): StackVolume[] {
  const known = new Set(before.map(({ Name }) => Name));
  const wasNamed = ({ Name, Nodes }: StackVolume) =>
    before.some(
      (one) =>
        !one.Kept &&
        Name.startsWith(`${one.Name}.replaced-`) &&
        Nodes.every((node) => one.StandbyNodes.includes(node)),
    );
  return after.filter((one) => !one.Kept && !known.has(one.Name) && wasNamed(one));
}

/** Returns whether all their copies are gone. */
async function deleteVolumes(
  context: Context,
  name: string,
  volumes: readonly StackVolume[],
): Promise<boolean> {
  const doomed = [...volumes];
  let isComplete = true;
  while (doomed.length > 0) {
    const query = { name: doomed.splice(0, LIMITS.volumes.max).map(({ Name }) => Name) };
    const cluster = await context.api.ofCluster();
    for (const one of await cluster.delete<VolumeOutcome[]>(stackPath(name, 'volumes'), query)) {
      const copy = `${one.Name} on ${one.Node}`;
      const line = one.Error ? `Failed to delete ${copy}: ${one.Error}` : `Deleted ${copy}`;
      context.err.write(`${escapeLine(line)}\n`);
      if (one.Error) isComplete = false;
    }
  }
  return isComplete;
}

/** Once the services are gone, only the file tells that a volume which the stack created is now external. */
async function listVolumes(
  context: Context,
  name: string,
  flags: DownFlags,
): Promise<StackVolume[]> {
  const cluster = await context.api.ofCluster();
  const volumes = await cluster
    .get<StackVolume[]>(stackPath(name, 'volumes'))
    .catch(explainOldDaemon);
  const external = await composeExternalVolumes(context, flags, name);
  return volumes.map((one) =>
    external.includes(one.Name) ? { ...one, Kept: 'it is external' } : one,
  );
}
