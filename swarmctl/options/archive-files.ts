import { once } from 'node:events';
import { createReadStream, createWriteStream } from 'node:fs';
import { rename, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { CliError } from '../base/cli-error.ts';
import { type Context, describeError } from '../output/context.ts';

/** Checked before a backup is taken, so that a bad path does not waste it. */
export async function checkFree(path: string, force: boolean): Promise<void> {
  const there = await stat(path).catch(() => undefined);
  if (!there) return;
  if (there.isDirectory()) throw new CliError(`${path} is a directory: specify a file name`);
  // The final rename would replace a device, or the link /dev/stdout even if it leads to a file.
  if (!there.isFile() || dirname(path) === '/dev') {
    throw new CliError(`${path} is not a file`);
  }
  if (!force) throw new CliError(`${path} already exists: use --force to overwrite it`);
}

/** The file appears atomically, once it is complete. `open` is called only if it can be created. */
export async function writeWhole(
  open: () => Promise<AsyncIterable<Buffer>>,
  path: string,
): Promise<void> {
  const partial = join(dirname(path), `.${basename(path)}.partial`);
  const cannotWrite = (error: unknown): never => {
    if (error instanceof CliError) throw error;
    throw new CliError(`cannot write ${path}: ${describeError(error)}`);
  };
  await rm(partial, { force: true }).catch(cannotWrite);
  const file = createWriteStream(partial, { flags: 'wx', mode: 0o600, flush: true });
  await once(file, 'open').catch(cannotWrite);
  try {
    await pipeline(await open(), file).catch(cannotWrite);
    await rename(partial, path).catch(cannotWrite);
  } catch (error) {
    file.destroy();
    await rm(partial, { force: true });
    throw error;
  }
}

/** Writes an archive to the file `output`, or else to stdout. */
export async function saveArchive(
  context: Context,
  output: string | undefined,
  open: () => Promise<Readable>,
): Promise<void> {
  if (output) {
    await checkFree(output, true);
    return writeWhole(open, output);
  }
  if (context.isTerminal) {
    throw new CliError('cowardly refusing to save to a terminal: use -o FILE, or redirect it');
  }
  await pipeline(await open(), context.out.raw, { end: false });
}

export async function readable(path: string): Promise<Readable> {
  // A directory can be opened, and would fail only once the request is under way.
  const stats = await stat(path).catch(() => undefined);
  if (stats?.isDirectory()) throw new CliError(`cannot read ${path}: it is a directory`);
  const stream = createReadStream(path);
  await once(stream, 'open').catch((error: Error) => {
    throw new CliError(`cannot read ${path}: ${error.message}`);
  });
  return stream;
}
