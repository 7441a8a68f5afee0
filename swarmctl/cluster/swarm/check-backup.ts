import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { readAtMost } from '../../../common/async/read-at-most.ts';
import { TarReader } from '../../../common/formats/tar/reader.ts';
import { CliError } from '../../base/cli-error.ts';
import type { BackupFile, BackupManifest } from './backup-manifest.ts';

const MANIFEST = 'manifest.json';
/** It names the chunks of a snapshot, of a MiB each. */
const MANIFEST_BYTES_MAX = 64 * 1024 * 1024;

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
