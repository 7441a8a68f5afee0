import { readdirSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { setImmediate } from 'node:timers/promises';
import { bytesOf, HardLinks } from '../../../../common/formats/tar/entry.ts';
import { HeldFile, unlessMissing } from '../../../runtime/system/held-file.ts';
import { type OpenEntry, openEntry } from './entry.ts';

const ENTRIES_PER_TURN = 100;

/** Whether to leave out a child of `dir`, which saves opening it. */
export type SkipChild = (dir: HeldFile, name: string, path: string) => boolean;

/**
 * Every file under `dir`, parents first, in the order of their names. Each is opened relative to its
 * parent's descriptor and no symlink is followed, so a container that renames things meanwhile cannot
 * lead the walk out of `dir`. An entry's descriptor is valid until the next one is requested.
 */
export function* walk(dir: string, skip?: SkipChild): Generator<OpenEntry> {
  yield* visit(HeldFile.at(dir), '', new HardLinks(), skip);
}

/** Like `walk`, for the event loop. Closes `top`, which may be any kind of file. */
export async function* walkAsync(top: HeldFile): AsyncGenerator<OpenEntry> {
  const entries = visit(top, '', new HardLinks());
  try {
    for (let next = entries.next(), count = 1; !next.done; count++) {
      const { file, type } = next.value;
      yield next.value;
      if (count % ENTRIES_PER_TURN === 0) await setImmediate();
      next = entries.next(type === 'directory' ? await readdir(file.path, 'latin1') : undefined);
    }
  } finally {
    entries.return();
  }
}

/** The consumer may answer a directory with its names, which are otherwise read synchronously. */
function* visit(
  file: HeldFile,
  path: string,
  links: HardLinks,
  skip?: SkipChild,
): Generator<OpenEntry, void, string[] | undefined> {
  try {
    const entry = openEntry(file, path);
    if (!entry) return;
    const firstPath = links.firstPath(path, entry.stats);
    const listed = yield firstPath ? { ...entry, type: 'link', firstPath } : entry;
    if (entry.type !== 'directory') return;
    const names = listed ?? unlessMissing(() => readdirSync(file.path, 'latin1')) ?? [];
    for (const name of names.sort()) {
      const childPath = path ? `${path}/${name}` : name;
      if (skip?.(file, name, childPath)) continue;
      const child = unlessMissing(() => file.hold(bytesOf(name)));
      if (child) yield* visit(child, childPath, links, skip);
    }
  } finally {
    file.close();
  }
}
