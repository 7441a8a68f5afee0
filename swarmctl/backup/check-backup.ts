import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { extract } from 'tar-stream';
import { readAtMost } from '../../common/async/read-at-most.ts';
import { CliError } from '../cli-error.ts';
import type { BackupFile, BackupManifest } from './manifest.ts';

const MANIFEST = 'manifest.json';
/** It names the chunks of a snapshot, of a MiB each. */
const MANIFEST_BYTES_MAX = 64 * 1024 * 1024;

/** Reads the whole file and compares it with its manifest. Throws a CliError that says what is wrong. */
export async function checkBackup(path: string): Promise<BackupManifest> {
  const refuse = (what: string): never => {
    throw new CliError(`${path} is not a complete backup: ${what}`);
  };
  let contents: { files: BackupFile[]; manifest: BackupManifest | undefined };
  try {
    contents = await read(path);
  } catch (error) {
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
  path: string,
): Promise<{ files: BackupFile[]; manifest: BackupManifest | undefined }> {
  const tar = extract();
  const feeding = pipeline(createReadStream(path), tar);
  feeding.catch(() => undefined);
  const files: BackupFile[] = [];
  let manifest: BackupManifest | undefined;
  for await (const entry of tar) {
    const { name } = entry.header;
    if (name === MANIFEST) {
      manifest = JSON.parse(await readManifest(entry)) as BackupManifest;
      continue;
    }
    const hash = createHash('sha256');
    let size = 0;
    for await (const chunk of entry) {
      hash.update(chunk as Buffer);
      size += (chunk as Buffer).length;
    }
    files.push({ name, size, sha256: hash.digest('hex') });
  }
  await feeding;
  return { files, manifest };
}

async function readManifest(entry: AsyncIterable<unknown>): Promise<string> {
  const tooLong = () => new Error('its manifest is too large');
  const bytes = await readAtMost(entry as AsyncIterable<Buffer>, MANIFEST_BYTES_MAX, tooLong);
  return bytes.toString('utf8');
}
