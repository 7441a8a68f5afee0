import { Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import type { Command } from 'commander';
import type { RestoredVolume } from '../../../common/api/data/volume-restore.ts';
import { expandSparse } from '../../../common/formats/tar/expand-sparse.ts';
import { TarReader } from '../../../common/formats/tar/reader.ts';
import { CliError } from '../../base/cli-error.ts';
import { checkFree, readable, writeWhole } from '../../options/archive-files.ts';
import { type Context, describeError, print } from '../../output/context.ts';
import { slotsNamed, waitSilently } from '../follow/slots.ts';

interface Flags {
  readonly detach?: boolean;
  readonly force?: boolean;
  readonly input?: string;
  readonly output?: string;
  readonly sparse?: boolean;
  readonly stop?: boolean;
}

const PATH = '/volume-archive';
/** Ends a broken stream. GNU tar silently accepts an archive that stops between two entries. */
const INCOMPLETE = 'this archive is incomplete\n'.repeat(4_096);
/** A larger archive is assumed to have files: this is enough for thousands of directories. */
const INSPECTED_BYTES = 4 * 2 ** 20;

export function register(volume: Command, context: Context): void {
  addExport(volume.command('export'), context);
  addImport(volume.command('import'), context);
  // Their names before 0.4.0. The help would list an alias.
  addExport(volume.command('backup', { hidden: true }), context);
  addImport(volume.command('restore', { hidden: true }), context);
}

function addExport(command: Command, context: Context): void {
  command
    .description('Write a volume of any node as a tar archive')
    .argument('<volume>', 'NAME, or NODE/NAME')
    .option('-f, --force', 'overwrite the file if it exists')
    .option('--no-sparse', "write the holes of sparse files as zeros, for BusyBox's tar")
    .option('-o, --output <file>', 'write to a file instead of stdout')
    .option('--stop', "stop the volume's tasks meanwhile, for a consistent archive")
    .action((reference: string, flags: Flags) => exportVolume(context, reference, flags));
}

function addImport(command: Command, context: Context): void {
  command
    .description('Create or replace a volume of any node from a tar archive')
    .argument('<volume>', 'NAME, or NODE/NAME')
    .option('-d, --detach', 'with --stop: exit without waiting for the tasks to run again')
    .option('-f, --force', 'replace a volume that is not empty; its files are kept')
    .option('-i, --input <file>', 'read from a file instead of stdin')
    .option('--stop', "stop the volume's tasks while its contents are replaced")
    .action((reference: string, flags: Flags) => importVolume(context, reference, flags));
}

async function exportVolume(
  context: Context,
  volume: string,
  { force, output, sparse = true, stop }: Flags,
): Promise<void> {
  if (output) await checkFree(output, force ?? false);
  else if (context.isTerminal) {
    throw new CliError('refusing to write an archive to a terminal: use -o FILE, or redirect it');
  }
  const api = await context.api.ofCluster();
  const open = async () => {
    const stored = await api.stream('GET', PATH, { query: { volume, stop } });
    const warn = () =>
      context.err.write(`WARNING: volume ${volume} has no files, so the archive holds no data\n`);
    return noticingEmpty(explained(sparse ? stored : expandSparse(stored)), warn);
  };
  if (output) return writeWhole(open, output);
  const tar = await open();
  async function* marked(): AsyncGenerator<Buffer | string> {
    try {
      yield* tar;
    } catch (error) {
      yield INCOMPLETE;
      throw error;
    }
  }
  await pipeline(marked, context.out.raw, { end: false }).catch((error: unknown) => {
    if (error instanceof CliError) throw error;
    throw new CliError(`the archive is incomplete: ${describeError(error)}`);
  });
}

/** Passes the archive on, and calls `onEmpty` at its end if it has only directories. */
async function* noticingEmpty(
  tar: AsyncIterable<Buffer>,
  onEmpty: () => void,
): AsyncGenerator<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of tar) {
    bytes += chunk.length;
    if (bytes <= INSPECTED_BYTES) chunks.push(chunk);
    yield chunk;
  }
  if (bytes > INSPECTED_BYTES) return;
  for await (const { entry } of new TarReader(Readable.from(chunks)).members())
    if (entry.type !== 'directory') return;
  onEmpty();
}

/** Tells a broken stream from a failure to write it. */
async function* explained(tar: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  try {
    yield* tar;
  } catch (error) {
    const advice = "see the log of swarmd on the volume's node";
    throw new CliError(`the archive is incomplete (${describeError(error)}): ${advice}`);
  }
}

async function importVolume(
  context: Context,
  volume: string,
  { detach, force, input, stop }: Flags,
): Promise<void> {
  if (!input && context.input.isTTY) {
    throw new CliError('stdin is a terminal: use -i FILE, or redirect it');
  }
  const tar = input ? await readable(input) : context.input;
  const api = await context.api.ofCluster();
  const response = await api.upload('PUT', PATH, tar, { volume, force, stop });
  const { Name, Owners, Warnings, KeptAs } = (await json(response)) as RestoredVolume;
  print(context, `Imported ${Name}${Owners.length > 0 ? `, owned by ${Owners.join(', ')}` : ''}.`);
  if (KeptAs) {
    const kept = `${Name.slice(0, Name.lastIndexOf('/'))}/${KeptAs}`;
    print(context, `The replaced files are kept as volume ${kept}.`);
    print(
      context,
      `To go back: swarmctl volume export ${kept} | swarmctl volume import --force --stop ${Name}`,
    );
    print(context, `To remove it: swarmctl volume kept --remove ${kept}`);
    print(context, 'To list all such copies: swarmctl volume kept');
  }
  for (const warning of Warnings) context.err.write(`WARNING: ${warning}\n`);
  if (stop && !detach)
    await waitSilently(context, { slots: slotsNamed(Owners), outcome: 'imported' });
}
