import { type FileHandle, open } from 'node:fs/promises';
import type { Clock, Timer } from '../../common/async/clock.ts';

/** Short, so that a file that was moved or deleted is soon created again. */
const KEEP_OPEN_MS = 1_000;

/**
 * Appends to private files, and keeps the last one open briefly: opening and closing it would triple
 * the thread pool's work for each append. Appends must not be concurrent.
 */
export class AppendFile {
  readonly #clock: Clock;
  #open: { readonly path: string; readonly file: FileHandle; readonly timer: Timer } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async append(path: string, data: Buffer): Promise<void> {
    try {
      for (let at = 0; at < data.length; ) {
        const file = this.#open?.path === path ? this.#open.file : await this.#reopen(path);
        at += (await file.write(data, at)).bytesWritten;
      }
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  /** Waits for a write in progress. Never rejects: each write has reported its own error. */
  async close(): Promise<void> {
    const { file, timer } = this.#open ?? {};
    this.#open = undefined;
    timer?.cancel();
    await file?.close().catch(() => undefined);
  }

  async #reopen(path: string): Promise<FileHandle> {
    await this.close();
    const file = await open(path, 'a', 0o600);
    this.#open = { path, file, timer: this.#clock.setTimer(KEEP_OPEN_MS, () => void this.close()) };
    return file;
  }
}
