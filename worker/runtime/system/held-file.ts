import {
  closeSync,
  constants,
  fstatSync,
  openSync,
  readFileSync,
  readlinkSync,
  type Stats,
} from 'node:fs';
import { type FileHandle, open, opendir, readdir } from 'node:fs/promises';
import { ignoringErrors } from '../../../common/base/system-errors.ts';
import { ARCHIVE_LIMITS } from '../../../common/limits/image.ts';
import { O_PATH, readLink, systemError } from './libc.ts';

const { O_CREAT, O_DIRECTORY, O_EXCL, O_NOFOLLOW, O_NONBLOCK, O_RDONLY, O_WRONLY } = constants;

/** Text is taken as UTF-8. */
export type FileName = string | Buffer;

/**
 * A file of any kind, held by descriptor: whoever renames or replaces it, this stays the same one.
 * All methods throw errors with a `code` such as ENOENT.
 */
export class HeldFile {
  /** For calls that follow links: they come to this very file, even when it is a link itself. */
  readonly path: string;
  readonly #fd: number;
  readonly #depth: number;

  /** Takes over the descriptor `fd`. */
  constructor(fd: number, depth = 0) {
    this.path = `/proc/self/fd/${fd}`;
    this.#fd = fd;
    this.#depth = depth;
  }

  /** What a trusted path leads to, links followed. */
  static at(path: string): HeldFile {
    return new HeldFile(openSync(path, O_PATH));
  }

  get fd(): number {
    return this.#fd;
  }

  /** Like `path`, but valid in other processes too. */
  get sharedPath(): string {
    return `/proc/${readlinkSync('/proc/self')}/fd/${this.#fd}`;
  }

  close(): void {
    closeSync(this.#fd);
  }

  stats(): Stats {
    return fstatSync(this.#fd);
  }

  /** Unlike the device number, this also tells a bind mount from its parent. */
  mountId(): number {
    return Number(
      /^mnt_id:\s*(\d+)/m.exec(readFileSync(`/proc/self/fdinfo/${this.#fd}`, 'latin1'))?.[1],
    );
  }

  /** Where a link leads to. */
  linkTarget(): Buffer {
    return readLink(this.#fd);
  }

  /** The names in a directory, in order: bytes that need not be text. */
  async names(): Promise<Buffer[]> {
    return (await readdir(this.path, { encoding: 'buffer' })).sort(Buffer.compare);
  }

  async isEmpty(): Promise<boolean> {
    for await (const _ of await opendir(this.path)) return false;
    return true;
  }

  /** Where a child is, for calls that do not follow links. */
  child(name: FileName): Buffer {
    return Buffer.concat([Buffer.from(`${this.path}/`), Buffer.from(name as string)]);
  }

  /** A child whatever it is; a link is not followed. */
  hold(name: FileName): HeldFile {
    return this.#open(name, O_PATH);
  }

  /** ENOTDIR when it is something else, or a link. */
  holdDirectory(name: FileName): HeldFile {
    return this.#open(name, O_PATH | O_DIRECTORY);
  }

  /** A new file to write to. EEXIST when there is anything of that name. */
  create(name: FileName): HeldFile {
    return this.#open(name, O_WRONLY | O_CREAT | O_EXCL);
  }

  /** Opens a regular file for reading. Anything else could wait forever, and is refused. */
  async read(): Promise<FileHandle> {
    if (!this.stats().isFile()) throw systemError('EINVAL', 'read a non-regular file');
    return open(this.path, O_RDONLY | O_NONBLOCK);
  }

  #open(name: FileName, flags: number): HeldFile {
    if (this.#depth === ARCHIVE_LIMITS.depth.max) throw systemError('ENAMETOOLONG', `open ${name}`);
    return new HeldFile(openSync(this.child(name), flags | O_NOFOLLOW, 0o600), this.#depth + 1);
  }
}

/** What `action` gives, or undefined when there is nothing at the path that it takes. */
export function unlessMissing<T>(action: () => T): T | undefined {
  return ignoringErrors(['ENOENT', 'ENOTDIR', 'ELOOP'], action);
}

/** Closes `file` after the synchronous `action`. */
export function using<T>(file: HeldFile, action: (file: HeldFile) => T): T {
  try {
    return action(file);
  } finally {
    file.close();
  }
}
