import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ignoreMissing } from '../../base/system-errors.ts';
import { writeFileAtomic } from './atomic-file.ts';

const MANIFEST = /^MANIFEST-\d+$/;
const DATA = /^\d+\.(log|ldb|sst)$/;

/**
 * Call before LevelDB opens `dir`. Without a valid CURRENT file, which names the manifest, LevelDB
 * would create a new database and delete the old one. If there is exactly one manifest, CURRENT is
 * rewritten; otherwise this throws an Error that describes the damage. Resolves with a description
 * of the repair, if there was one.
 */
export async function checkLevelFiles(dir: string): Promise<string | undefined> {
  const names = (await readdir(dir).catch(ignoreMissing)) ?? [];
  // No data was ever stored: creation may have been interrupted, and LevelDB starts over.
  if (!names.some((name) => DATA.test(name))) return undefined;
  const manifests = names.filter((name) => MANIFEST.test(name));
  const current = names.includes('CURRENT') ? await readFile(join(dir, 'CURRENT'), 'latin1') : '';
  if (manifests.some((name) => current === `${name}\n`)) return undefined;
  const [manifest, ...others] = manifests;
  if (manifest === undefined) throw new Error('its MANIFEST file is missing');
  if (others.length > 0) {
    throw new Error(
      `CURRENT names none of ${manifests.sort().join(', ')}, so the active manifest is unknown`,
    );
  }
  await writeFileAtomic(join(dir, 'CURRENT'), `${manifest}\n`, 0o644);
  return `${join(dir, 'CURRENT')} was damaged and has been restored to name ${manifest}`;
}
