import { closeSync, openSync, readSync } from 'node:fs';

const buffer = Buffer.alloc(512);

/** A file of /proc that is read on a timer. It stays open, so a read is one system call, not four. */
export class PolledFile {
  readonly #path: string;
  #fd: number | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  /** Its first 512 bytes; '' while it cannot be read. */
  read(): string {
    try {
      this.#fd ??= openSync(this.#path, 'r');
      return buffer.toString('latin1', 0, readSync(this.#fd, buffer, 0, buffer.length, 0));
    } catch {
      // A kernel module that is loaded again creates a new file.
      this.close();
      return '';
    }
  }

  close(): void {
    if (this.#fd !== undefined) closeSync(this.#fd);
    this.#fd = undefined;
  }
}
