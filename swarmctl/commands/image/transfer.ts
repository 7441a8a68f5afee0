import type { Command } from 'commander';
import { repositoryOf, versionOf } from '../../../common/docker/images/reference.ts';
import { CliError } from '../../base/cli-error.ts';
import { addHiddenMigrateOptions, isMigration, migrate } from '../../cluster/migrate/options.ts';
import { platformQuery } from '../../images/platform.ts';
import { apiFor, CONSTRAINT_HELP } from '../../images/pull.ts';
import { parseImage } from '../../images/reference.ts';
import { readable, saveArchive } from '../../options/archive-files.ts';
import { collect } from '../../options/parse.ts';
import { type Context, print } from '../../output/context.ts';
import { progressTarget, showProgress } from '../../output/json-progress.ts';

/** Images as tar archives: load, save and import. */
export function register(parent: Command, context: Context): void {
  parent
    .command('load')
    .description('Load images from an archive created by `save`')
    .option('-i, --input <file>', 'read from a file instead of stdin')
    .option('--platform <os/arch>', 'load only the images for this platform')
    .option('--constraint <rule>', CONSTRAINT_HELP, collect, [])
    .option('-q, --quiet', 'do not print progress')
    .action((flags: LoadFlags) => load(context, flags));
  parent
    .command('save')
    .description('Save images to a tar archive')
    .argument('<image...>')
    .option('-o, --output <file>', 'write to a file instead of stdout')
    .option('--platform <os/arch>', 'fail unless the images are for this platform')
    .action((images: string[], flags: SaveFlags) => save(context, images, flags));
  const isTopLevel = parent.name() !== 'image';
  const importing = parent
    .command('import')
    .description('Create an image from a file system archive')
    // The former name of `cluster migrate`, `import --from`, takes no file.
    .argument(isTopLevel ? '[file|-]' : '<file|->')
    .argument('[name[:tag]]')
    .usage('[options] <file|-> [name[:tag]]')
    .option(
      '-c, --change <instruction>',
      'apply a Dockerfile instruction (CMD, ENV, …) to the image',
      collect,
      [],
    )
    .option('-m, --message <text>', 'comment to store in the image')
    .option('--platform <os/arch>', 'image platform, e.g. linux/amd64')
    .action(
      async (
        file: string | undefined,
        name: string | undefined,
        flags: ImportFlags,
        command: Command,
      ) => {
        if (isMigration(command)) return migrate(context, command);
        if (file === undefined) command.error("error: missing required argument 'file|-'");
        await importImage(context, file, name, flags);
      },
    );
  if (isTopLevel) addHiddenMigrateOptions(importing);
}

interface LoadFlags {
  constraint: string[];
  input?: string;
  platform?: string;
  quiet?: boolean;
}

interface SaveFlags {
  output?: string;
  platform?: string;
}

interface ImportFlags {
  change: string[];
  message?: string;
  platform?: string;
}

async function load(context: Context, flags: LoadFlags): Promise<void> {
  if (!flags.input && context.input.isTTY) {
    throw new CliError('requested load from stdin, but stdin is a terminal: use -i FILE');
  }
  const tar = flags.input ? await readable(flags.input) : context.input;
  const api = await apiFor(context, flags.constraint);
  const answer = await api.upload('POST', '/images/load', tar, {
    constraint: flags.constraint,
    platform: platformQuery(flags.platform),
    quiet: flags.quiet ? 1 : undefined,
  });
  await showProgress(answer, progressTarget(context));
}

async function save(
  context: Context,
  images: readonly string[],
  { output, platform }: SaveFlags,
): Promise<void> {
  const query = { names: images, platform: platformQuery(platform) };
  await saveArchive(context, output, () => context.api.stream('GET', '/images/get', { query }));
}

async function importImage(
  context: Context,
  file: string,
  name: string | undefined,
  flags: ImportFlags,
): Promise<void> {
  const image = name === undefined ? undefined : parseImage(name);
  const tar = file === '-' ? context.input : await readable(file);
  const answer = await context.api.upload('POST', '/images/create', tar, {
    fromSrc: '-',
    repo: image && repositoryOf(image),
    tag: image && versionOf(image),
    message: flags.message,
    platform: flags.platform,
    changes: flags.change.length > 0 ? flags.change : undefined,
  });
  let id = '';
  await showProgress(answer, undefined, ({ status }) => {
    id = status ?? id;
  });
  print(context, id);
}
