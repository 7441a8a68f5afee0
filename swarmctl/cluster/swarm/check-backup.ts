import { createHash } from 'node:crypto';
import { createReadStream, createWriteStream } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { readAtMost } from '../../../common/async/read-at-most.ts';
import { TarReader } from '../../../common/formats/tar/reader.ts';
import { CliError } from '../../base/cli-error.ts';

const MANIFEST = 'manifest.json';
/** It names the chunks of a snapshot, of a MiB each. */
const MANIFEST_BYTES_MAX = 64 * 1024 * 1024;

/** What a backup says about itself, as far as it is shown. */
export interface BackupManifest {
  readonly format: number;
  /** RFC 3339. */
  readonly createdAt: string;
  readonly clusterId: string;
  readonly nodeId: string;
  readonly index: number;
  readonly locked: boolean;
  readonly membership: { readonly members: readonly { nodeId: string; addr: string }[] };
  readonly objects: Readonly<Record<string, number>>;
  readonly files: readonly BackupFile[];
}

interface BackupFile {
  readonly name: string;
  readonly size: number;
  readonly sha256: string;
}

/** Reads the whole file and compares it with its manifest. Throws a CliError that says what is wrong. */
export async function checkBackup(path: string): Promise<BackupManifest> {
  const refuse = (what: string): never => {
    throw new CliError(`${path} is not a complete backup: ${what}`);
  };
  let contents: { files: BackupFile[]; manifest: BackupManifest | undefined };
  const input = createReadStream(path);
  try {
    contents = await read(input);
  } catch (error) {
    input.destroy();
    const { syscall, message } = error as NodeJS.ErrnoException;
    if (syscall) throw new CliError(`cannot read ${path}: ${message}`);
    return refuse(message);
  }
  const { files, manifest } = contents;
  if (!manifest) return refuse('it is truncated: the final manifest is missing');
  const found = new Map(files.map((file) => [file.name, file]));
  for (const { name, size, sha256 } of manifest.files) {
    const file = found.get(name);
    if (!file) refuse(`"${name}" is missing`);
    else if (file.size !== size || file.sha256 !== sha256)
      refuse(`"${name}" does not match its checksum`);
  }
  if (found.size !== manifest.files.length)
    refuse('it contains files that are not in its manifest');
  return manifest;
}

async function read(
  input: AsyncIterable<Buffer>,
): Promise<{ files: BackupFile[]; manifest: BackupManifest | undefined }> {
  const files: BackupFile[] = [];
  let manifest: BackupManifest | undefined;
  for await (const { content, entry } of new TarReader(input, { isLenient: true }).members()) {
    const { path: name, size } = entry;
    if (name === MANIFEST) {
      manifest = JSON.parse(await readManifest(content)) as BackupManifest;
      continue;
    }
    const hash = createHash('sha256');
    for await (const chunk of content) hash.update(chunk);
    files.push({ name, size, sha256: hash.digest('hex') });
  }
  return { files, manifest };
}

async function readManifest(content: AsyncIterable<Buffer>): Promise<string> {
  const tooLong = () => new Error('its manifest is too large');
  const bytes = await readAtMost(content, MANIFEST_BYTES_MAX, tooLong);
  return bytes.toString('utf8');
}

/** Writes the backup, reads it back, and only then gives it its name. Readable by its owner alone. */
export async function download(source: Readable, path: string): Promise<BackupManifest> {
  const partial = join(dirname(path), `.${basename(path)}.partial`);
  try {
    await rm(partial, { force: true });
    const options = { flags: 'wx', mode: 0o600, flush: true };
    await pipeline(source, createWriteStream(partial, options));
    const manifest = await checkBackup(partial);
    await rename(partial, path);
    return manifest;
  } catch (error) {
    await rm(partial, { force: true }).catch(() => undefined);
    if (error instanceof CliError) throw error;
    throw new CliError(`cannot write ${path}: ${(error as Error).message}`);
  }
}
