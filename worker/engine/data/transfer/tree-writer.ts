import { closeSync, constants, fsyncSync, linkSync, lstatSync, mkdirSync, openSync } from 'node:fs';
import { SwarmError } from '../../../../common/base/errors.ts';
import { errorCode } from '../../../../common/base/system-errors.ts';
import { bytesOf, type Entry, parentOf, quoted } from '../../../../common/formats/tar/entry.ts';
import { syncFilesystem } from '../../../runtime/system/file-syscalls.ts';
import { HeldFile, unlessMissing, using } from '../../../runtime/system/held-file.ts';
import { makeFile } from '../../files/tree/make-file.ts';
import { removeTree } from '../../files/tree/remove-tree.ts';

/** Changes a private directory by untrusted paths: it follows no symlink, and refuses "..". */
export class TreeWriter {
  readonly #root: HeldFile;
  /** The parent of the last path; consecutive paths mostly share it. */
  #last: { readonly path: string; readonly dir: HeldFile } | undefined;

  constructor(dir: string) {
    this.#root = HeldFile.at(dir);
  }

  /** The caller closes it. */
  hold(path: string): HeldFile {
    return path === '' ? this.#root.hold('.') : this.#parent(path).hold(nameOf(path));
  }

  /** For link(2) and rename(2). Valid until the next call of any method. */
  locate(path: string): Buffer {
    return this.#parent(path).child(nameOf(path));
  }

  /** Opens a regular file that exists. */
  open(path: string, flags: number): HeldFile {
    const file = this.hold(path);
    try {
      if (!file.stats().isFile()) throw invalid(path, 'is not a regular file');
      return new HeldFile(openSync(file.path, flags));
    } finally {
      file.close();
    }
  }

  /**
   * Replaces what is at the path, except a directory by a directory, and creates missing parents. A
   * regular file is returned empty and open for writing. The caller closes it.
   */
  async create(entry: Entry): Promise<HeldFile> {
    const { path, target, type } = entry;
    if (path === '' && type === 'directory') return this.hold('');
    const name = nameOf(path);
    const dir = this.#parent(path, true);
    const existing = lstatSync(dir.child(name), { throwIfNoEntry: false });
    if (existing?.isDirectory() && type === 'directory') return dir.holdDirectory(name);
    if (existing) await removeTree(dir, name);
    if (type !== 'link') return makeFile(dir, name, entry);
    const targetName = nameOf(target);
    using(this.#descend(parentOf(target), false), (targetDir) =>
      linkSync(targetDir.child(targetName), dir.child(name)),
    );
    return dir.hold(name);
  }

  async remove(path: string): Promise<void> {
    const dir = unlessMissing(() => this.#parent(path));
    if (dir) await removeTree(dir, nameOf(path));
  }

  /** One syncfs(2) is far cheaper than an fsync(2) for each of many files. */
  sync(): void {
    const fd = openSync(this.#root.path, constants.O_RDONLY);
    try {
      syncFilesystem(fd);
      fsyncSync(fd);
    } finally {
      closeSync(fd);
    }
  }

  close(): void {
    this.#last?.dir.close();
    this.#root.close();
  }

  #parent(child: string, creates = false): HeldFile {
    const path = parentOf(child);
    if (this.#last?.path === path) return this.#last.dir;
    const dir = this.#descend(path, creates);
    this.#last?.dir.close();
    this.#last = { path, dir };
    return dir;
  }

  #descend(path: string, creates: boolean): HeldFile {
    let dir = new HeldFile(openSync(this.#root.path, constants.O_RDONLY));
    for (const name of path === '' ? [] : path.split('/')) {
      dir = using(dir, (parent) => enter(parent, checkedName(name, path), creates));
    }
    return dir;
  }
}

function enter(parent: HeldFile, name: Buffer, creates: boolean): HeldFile {
  try {
    return parent.holdDirectory(name);
  } catch (error) {
    if (!creates || errorCode(error) !== 'ENOENT') throw error;
    mkdirSync(parent.child(name), 0o755);
    return parent.holdDirectory(name);
  }
}

function nameOf(path: string): Buffer {
  return checkedName(path.slice(path.lastIndexOf('/') + 1), path);
}

/** Checks the bytes, because latin1 encoding turns some wider characters into "." or "/". */
function checkedName(name: string, path: string): Buffer {
  const bytes = bytesOf(name);
  if (/^\.{0,2}$|\//.test(bytes.toString('latin1'))) throw invalid(path, 'is outside the volume');
  return bytes;
}

function invalid(path: string, problem: string): SwarmError {
  return new SwarmError('SWM_INVALID_ARGUMENT', `path ${quoted(path)} ${problem}`);
}
