import { lstat, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { SwarmError } from '../../../../common/base/errors.ts';
import { ignoreMissing } from '../../../../common/base/system-errors.ts';
import { TRANSFER_LIMITS } from '../../../../common/limits/engine.ts';
import { mapOf, object, string } from '../../../../common/system/storage/shape.ts';
import { StoredFormat } from '../../../../common/system/storage/stored-format.ts';
import { dataPath } from '../transfer/staged-index.ts';

export interface Manifest {
  readonly labels: Readonly<Record<string, string>>;
}

const MANIFEST = 'volume.json';
const FORMAT = new StoredFormat<Manifest>({ shape: object<Manifest>({ labels: mapOf(string) }) });

/** The files are one level down: restic stores no metadata for its root, and refuses an empty one. */
export const BACKUP_NAMES: readonly string[] = ['_data', MANIFEST];

export function writeManifest(dir: string, manifest: Manifest): Promise<void> {
  return writeFile(join(dir, MANIFEST), JSON.stringify(FORMAT.stamp(manifest)), { mode: 0o600 });
}

/** Checks the layout of a restored backup, which any node could have written, and removes its manifest. */
export async function takeManifest(dir: string, backupId: string): Promise<Manifest> {
  const name = `backup ${backupId.slice(0, 8)}`;
  const damaged = (what: string) => new SwarmError('SWM_DAMAGED', `${name} is damaged: ${what}`);
  const path = join(dir, MANIFEST);
  const data = await lstat(dataPath(dir)).catch(ignoreMissing);
  if (!data?.isDirectory()) throw damaged('it has no _data directory');
  const file = await lstat(path).catch(ignoreMissing);
  if (!file?.isFile() || file.size > TRANSFER_LIMITS.record.max)
    throw damaged(`it has no valid ${MANIFEST}`);
  const text = await readFile(path, 'utf8');
  await rm(path);
  return FORMAT.load(() => JSON.parse(text), { name, damaged });
}
