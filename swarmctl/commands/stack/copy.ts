import type { Command } from 'commander';
import { CliError } from '../../base/cli-error.ts';
import { parseAddress } from '../../container/copy/address.ts';
import { refuseFlag } from '../../options/docker-flags.ts';
import type { Context } from '../../output/context.ts';
import { indexOption, memberContainers, onAllNodes } from '../../stack/members.ts';
import { addProjectOptions, type ProjectFlags, projectStack } from '../../stack/project.ts';
import { addCopyOptions, type CopyFlags, copy } from '../container/copy.ts';

interface Flags extends CopyFlags, ProjectFlags {
  readonly index?: number;
}

export function register(stack: Command, context: Context): void {
  const command = addCopyOptions(stack.command('cp'))
    .description('Copy files from the first running task of a service, or to all of them')
    .argument('<source>', 'SERVICE:PATH, a local PATH, or - to read a tar archive from stdin')
    .argument('<destination>', 'SERVICE:PATH, a local PATH, or - to write a tar archive to stdout')
    .addOption(indexOption());
  refuseFlag(command, '--all', 'for a container of "stack run", use "swarmctl --cluster cp"');
  refuseFlag(command, '--dry-run', 'a copy has no plan');
  addProjectOptions(command).action((source: string, destination: string, flags: Flags) =>
    copyFiles(context, source, destination, flags),
  );
}

async function copyFiles(
  context: Context,
  source: string,
  destination: string,
  flags: Flags,
): Promise<void> {
  const [from, to] = [parseAddress(source), parseAddress(destination)];
  const service = from.container ?? to.container;
  if (service === undefined || (from.container && to.container))
    throw new CliError('exactly one of the source and the destination must be SERVICE:PATH');
  const stack = await projectStack(context, flags);
  const containers = await memberContainers(context, stack, service, flags.index);
  const cluster = await onAllNodes(context);
  if (from.container) return copy(cluster, `${containers[0]}:${from.path}`, destination, flags);
  if (source === '-' && containers.length > 1)
    throw new CliError('stdin can be copied to only one replica: choose it with --index');
  // Owned by root, a copied directory would lock the service out of its own files. An archive has its owners.
  const options = { ...flags, asUser: source !== '-' };
  for (const container of containers)
    await copy(cluster, source, `${container}:${to.path}`, options);
}
