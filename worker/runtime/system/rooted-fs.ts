import { constants, mkdirSync, writeFileSync } from 'node:fs';
import { posix } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { SwarmError } from '../../../common/base/errors.ts';
import { ignoringErrors } from '../../../common/base/system-errors.ts';
import { type FileName, HeldFile, unlessMissing } from './held-file.ts';
import { openInRoot, systemError } from './libc.ts';

const { O_DIRECTORY, O_NOFOLLOW } = constants;
const LINKS_MAX = 40;

/**
 * A root file system whose owner is not trusted: that of a container or an image, or a volume. Every
 * path is resolved inside of it by the kernel, and what was found is held by descriptor, so that
 * nothing can be exchanged between look and use.
 */
export class RootedFs {
  readonly #root: HeldFile;

  /** Takes over `root`. */
  constructor(root: HeldFile) {
    this.#root = root;
  }

  /** `path` on the host is trusted. */
  static at(path: string): RootedFs {
    return new RootedFs(HeldFile.at(path));
  }

  /** A host path of the root directory, valid in any process until `close`. */
  get sharedPath(): string {
    return this.#root.sharedPath;
  }

  close(): void {
    this.#root.close();
  }

  /** `path` itself, a link included. A trailing slash or dot follows it to a directory. */
  hold(path: string): HeldFile {
    return this.#open(path, /(^|\/)\.?$/.test(path) ? O_DIRECTORY : O_NOFOLLOW);
  }

  /** What `path` leads to, links followed. */
  follow(path: string): HeldFile {
    return this.#open(path, 0);
  }

  /** Follows the relative `path`. Throws EXDEV for a symlink that is absolute or leaves the root. */
  beneath(path: string): HeldFile {
    return new HeldFile(openInRoot(this.#root.fd, path || '.', 0, 'beneath'));
  }

  /** A directory, links followed. */
  directory(path: FileName): HeldFile {
    return this.#open(path, O_DIRECTORY);
  }

  /**
   * What `path` leads to, links followed. Where there is nothing a directory or an empty file is
   * made, with the directories above it.
   */
  ensure(path: string, kind: 'directory' | 'file', links = LINKS_MAX): HeldFile {
    // Not `unlessMissing`: nothing can be created below a file or behind a loop, so those throw.
    const found = ignoringErrors(['ENOENT'], () => this.follow(path));
    if (found) return found;
    const parent = this.ensure(posix.dirname(path), 'directory', links);
    try {
      const name = posix.basename(path);
      const link = ignoringErrors(['ENOENT'], () => parent.hold(name));
      if (link) return this.#behind(link, path, kind, links);
      if (kind === 'directory') mkdirSync(parent.child(name), { mode: 0o755 });
      else writeFileSync(parent.child(name), '', { flag: 'wx', mode: 0o755 });
      return parent.hold(name);
    } finally {
      parent.close();
    }
  }

  /** The text of a file, '' when there is none. Throws SWM_INVALID_ARGUMENT above `maxBytes`. */
  async readText(path: string, maxBytes: number): Promise<string> {
    return (await this.readBytes(path, maxBytes)).toString('utf8');
  }

  /** Like `readText`, without decoding. */
  async readBytes(path: string, maxBytes: number): Promise<Buffer> {
    const file = unlessMissing(() => this.follow(path));
    if (!file) return Buffer.alloc(0);
    try {
      if (!file.stats().isFile()) return Buffer.alloc(0);
      const handle = await file.read();
      const whole = await buffer(handle.createReadStream({ end: maxBytes }));
      if (whole.length <= maxBytes) return whole;
    } finally {
      file.close();
    }
    throw new SwarmError('SWM_INVALID_ARGUMENT', `${path} is larger than ${maxBytes} bytes`);
  }

  /** A link to what does not exist has it made where it leads. */
  #behind(link: HeldFile, path: string, kind: 'directory' | 'file', links: number): HeldFile {
    try {
      if (links === 0) throw systemError('ELOOP', `open ${path}`);
      const target = posix.resolve(posix.dirname(path), `${link.linkTarget()}`);
      return this.ensure(target, kind, links - 1);
    } finally {
      link.close();
    }
  }

  #open(path: FileName, flags: number): HeldFile {
    const clean = posix.normalize(`/${Buffer.from(path).toString('latin1')}`);
    return new HeldFile(openInRoot(this.#root.fd, Buffer.from(clean, 'latin1'), flags));
  }
}
