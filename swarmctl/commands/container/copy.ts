import type { Command } from 'commander';
import { humanSize } from '../../../common/formats/units.ts';
import { CliError } from '../../base/cli-error.ts';
import { parseAddress } from '../../container/copy/address.ts';
import { copyIn } from '../../container/copy/copy-in.ts';
import { type CopyOptions, copyOut } from '../../container/copy/copy-out.ts';
import type { Context } from '../../output/context.ts';

export interface CopyFlags extends CopyOptions {
  quiet?: boolean;
}

export function register(parent: Command, context: Context): void {
  addCopyOptions(parent.command('cp'))
    .description('Copy files between a container and the local file system')
    .argument('<source>', 'CONTAINER:PATH, a local PATH, or - to read a tar archive from stdin')
    .argument(
      '<destination>',
      'CONTAINER:PATH, a local PATH, or - to write a tar archive to stdout',
    )
    .action((source: string, destination: string, flags: CopyFlags) =>
      copy(context, source, destination, flags),
    );
}

export function addCopyOptions(command: Command): Command {
  return command
    .option('-a, --archive', 'preserve file ownership (UID and GID)')
    .option('-L, --follow-link', 'follow a symbolic link in the source path')
    .option('-q, --quiet', 'do not print the copy summary');
}

export async function copy(
  context: Context,
  source: string,
  destination: string,
  flags: CopyFlags,
): Promise<void> {
  const [from, to] = [parseAddress(source), parseAddress(destination)];
  const report = (text: string) => {
    if (context.isTerminal && !flags.quiet) context.err.write(`Successfully copied ${text}\n`);
  };
  if (from.container !== undefined && to.container !== undefined) {
    throw new CliError('copying between containers is not supported');
  }
  if (from.container !== undefined) {
    const path = from.path.startsWith('/') ? from.path : `/${from.path}`;
    const bytes = await copyOut(context, { container: from.container, path }, to.path, flags);
    if (to.path !== '-') report(`${humanSize(bytes)} to ${to.path}`);
  } else if (to.container !== undefined) {
    await copyIn(context, from.path, { container: to.container, path: to.path }, flags);
    report(`${source} to ${destination}`);
  } else throw new CliError('must specify at least one container source');
}
