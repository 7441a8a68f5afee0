import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { writeFileAtomic } from '../../common/system/storage/atomic-file.ts';
import { decodeCheckedText, encodeCheckedText } from '../../common/system/storage/checksum.ts';
import { refuseNewer } from '../../common/system/storage/stored-format.ts';

/**
 * Counts the changes of what is below the state directory that an earlier release would misread. What it can
 * read, or passes over, is no reason for another number.
 */
export const STATE_FORMAT = 1;

/**
 * Throws SWM_NEWER_FORMAT when a newer release has changed the state directory into what this one does
 * not know. From then on releases before this one are refused in the same way.
 */
export async function claimState(stateDir: string, known = STATE_FORMAT): Promise<void> {
  const path = join(stateDir, 'format');
  const found = await readFormat(path);
  refuseNewer(stateDir, found, known);
  if (found < known) await writeFileAtomic(path, encodeCheckedText(`${known}\n`));
}

/** 0 without one. A damaged one counts as none: no node is to stand still for want of this number. */
async function readFormat(path: string): Promise<number> {
  try {
    return Number(decodeCheckedText(await readFile(path, 'latin1')));
  } catch {
    return 0;
  }
}
