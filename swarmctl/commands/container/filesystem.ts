import type { Command } from 'commander';
import { repositoryOf } from '../../../common/docker/images/reference.ts';
import { CliError } from '../../base/cli-error.ts';
import { containerPath } from '../../container/paths.ts';
import { parseImage } from '../../images/reference.ts';
import { saveArchive } from '../../options/archive-files.ts';
import { collect } from '../../options/parse.ts';
import { type Context, print } from '../../output/context.ts';

interface CommitFlags {
  author?: string;
  change: string[];
  message?: string;
  pause: boolean;
}

interface Change {
  readonly Kind: number;
  readonly Path: string;
}

/** Indexed by `Change.Kind`. */
const CHANGE_LETTERS = 'CAD';

/** Commands that read a container's root file system: commit, diff and export. */
export function register(parent: Command, context: Context): void {
  parent
    .command('commit')
    .description('Create an image from a container, without its volumes')
    .argument('<container>')
    .argument('[name[:tag]]')
    .option('-a, --author <name>', 'author to store in the image')
    .option(
      '-c, --change <instruction>',
      'apply a Dockerfile instruction (CMD, ENV, …) to the image',
      collect,
      [],
    )
    .option('-m, --message <text>', 'comment to store in the image')
    .option('-p, --pause', 'pause the container meanwhile, unless --pause=false', true)
    .action((container: string, name: string | undefined, flags: CommitFlags) =>
      commit(context, container, name, flags),
    );
  parent
    .command('diff')
    .description('List the files that a container added (A), changed (C) or deleted (D)')
    .argument('<container>')
    .action((container: string) => diff(context, container));
  parent
    .command('export')
    .description("Write a container's file system as a tar archive, without its volumes")
    .argument('<container>')
    .option('-o, --output <file>', 'write to a file instead of stdout')
    .action((container: string, { output }: { output?: string }) =>
      saveArchive(context, output, () =>
        context.api.stream('GET', containerPath(container, 'export')),
      ),
    );
}

async function commit(
  context: Context,
  container: string,
  name: string | undefined,
  flags: CommitFlags,
): Promise<void> {
  const image = name ? parseImage(name) : undefined;
  if (image?.digest) throw new CliError(`cannot commit to the digest ${name}: use NAME[:TAG]`);
  const query = {
    container,
    repo: image && repositoryOf(image),
    tag: image && (image.tag || 'latest'),
    author: flags.author,
    comment: flags.message,
    changes: flags.change,
    pause: flags.pause ? undefined : 0,
  };
  const { Id } = await context.api.post<{ Id: string }>('/commit', { query });
  print(context, Id);
}

async function diff(context: Context, container: string): Promise<void> {
  const changes = await context.api.get<Change[] | null>(containerPath(container, 'changes'));
  for (const { Kind, Path } of changes ?? []) {
    // A file name must not read as a second change.
    print(context, `${CHANGE_LETTERS[Kind]} ${Path.replaceAll('\n', '\\n')}`);
  }
}
