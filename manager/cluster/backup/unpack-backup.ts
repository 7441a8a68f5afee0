import { createHash } from 'node:crypto';
import { createWriteStream } from 'node:fs';
import { mkdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { errorMessage, isSwarmError, SwarmError } from '../../../common/base/errors.ts';
import { decodeUtf8 } from '../../../common/formats/tar/entry.ts';
import { TarReader } from '../../../common/formats/tar/reader.ts';
import {
  BACKUP_FORMAT,
  type BackupFile,
  type BackupManifest,
  isBackupFile,
  KEYS,
  MANIFEST,
  TLS_KEY,
} from './archive.ts';

/**
 * Unpacks a backup into the directory `target` and checks it against its manifest. Throws
 * SWM_INVALID_ARGUMENT when the archive is none, or is not as it was written, and SWM_NEWER_FORMAT.
 */
export async function unpackBackup(
  archive: AsyncIterable<Uint8Array>,
  target: string,
): Promise<BackupManifest> {
  const input = Readable.from(archive);
  const { found, foreign } = await unpack(input, target).catch((error: unknown) => {
    const isOfSender = isSwarmError(error) && error === input.errored;
    input.destroy();
    throw isOfSender ? error : damaged(errorMessage(error), error);
  });
  // The version comes first: a later format may have files that this one does not know.
  const manifest = found.pop()?.name === MANIFEST ? await readManifest(target) : undefined;
  if (foreign !== undefined) throw damaged(`"${foreign}" is an unexpected file`);
  if (!manifest) throw damaged('it is truncated: the manifest at its end is missing');
  check(manifest, found);
  return manifest;
}

interface Unpacked {
  readonly found: BackupFile[];
  /** The first entry that is no file of a backup. Such entries are skipped, never written. */
  readonly foreign: string | undefined;
}

async function unpack(archive: AsyncIterable<Uint8Array>, target: string): Promise<Unpacked> {
  const found: BackupFile[] = [];
  let foreign: string | undefined;
  for await (const { content, entry } of new TarReader(archive, { isLenient: true }).members()) {
    const { path: name, size, type } = entry;
    if (type !== 'file' || !isBackupFile(name)) {
      foreign ??= decodeUtf8(name);
      continue;
    }
    const path = join(target, name);
    await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    const hash = createHash('sha256');
    const hashed = async function* () {
      for await (const chunk of content) {
        hash.update(chunk);
        yield chunk;
      }
    };
    await pipeline(hashed, createWriteStream(path, { flags: 'wx', mode: 0o600 }));
    found.push({ name, size, sha256: hash.digest('hex') });
  }
  return { found, foreign };
}

async function readManifest(target: string): Promise<BackupManifest> {
  const text = await readFile(join(target, MANIFEST), 'utf8');
  return BACKUP_FORMAT.load(() => JSON.parse(text), {
    name: 'this backup',
    damaged: (what) => damaged(`its manifest cannot be read: ${what}`),
  });
}

function check({ files }: BackupManifest, found: readonly BackupFile[]): void {
  for (const { name, size, sha256 } of files) {
    const file = found.find((candidate) => candidate.name === name);
    if (!file) throw damaged(`"${name}" is missing`);
    if (file.size !== size || file.sha256 !== sha256) {
      throw damaged(`"${name}" does not match its checksum`);
    }
  }
  if (found.length !== files.length)
    throw damaged('it contains files that are not in its manifest');
  for (const name of [TLS_KEY, KEYS]) {
    if (!files.some((file) => file.name === name)) throw damaged(`"${name}" is missing`);
  }
}

function damaged(what: string, cause?: unknown): SwarmError {
  const message = `invalid or incomplete manager backup: ${what}`;
  return new SwarmError('SWM_INVALID_ARGUMENT', message, { cause });
}
