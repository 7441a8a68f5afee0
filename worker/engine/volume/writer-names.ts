// The host names under which tasks have written to a volume. See docs/internals/volumes.md#host-names.

import { ignoringErrors } from '../../../common/base/system-errors.ts';
import { WRITER_NAMES_XATTR } from '../../../common/data/volume-archive.ts';
import { getXattr, setXattr } from '../../runtime/system/file-syscalls.ts';
import type { WriterName } from './types.ts';

const ROW = /^([0-9a-f]{6})([0-9a-f]{6})([0-9a-f]{12})$/;

export function readWriterNames(root: string): WriterName[] {
  const text =
    ignoringErrors(['ENOENT', 'ENOTDIR'], () => getXattr(root, WRITER_NAMES_XATTR)) ?? '';
  return text.split(' ').flatMap((row) => {
    const [, slot, program, hostname] = ROW.exec(row) ?? [];
    return slot && program && hostname ? [{ slot, program, hostname }] : [];
  });
}

export function storeWriterNames(root: string, names: readonly WriterName[]): void {
  const rows = names.map(({ slot, program, hostname }) => slot + program + hostname);
  setXattr(root, WRITER_NAMES_XATTR, rows.join(' '));
}

/** A backup of 0.4.0 or a foreign archive has no names, and gets those of the files that it replaces. */
export function inheritWriterNames(root: string, replaced: string): void {
  const names = readWriterNames(replaced);
  if (names.length === 0 || readWriterNames(root).length > 0) return;
  // The root's other xattrs may leave no space, which must not block a recovery.
  ignoringErrors(['ENOSPC', 'E2BIG'], () => storeWriterNames(root, names));
}
