import { readFileSync, statSync } from 'node:fs';
import type { Clock } from '../../common/async/clock.ts';
import { ignoringErrors } from '../../common/base/system-errors.ts';

const POLL_MS = 5_000;
/** For files that stay as they were at a failed attempt: a missing library may have been installed. */
const RETRY_MS = 60_000;
/** An executable mapping of the program or of a library. JIT compilers map deleted files too. */
const REPLACED = /^\S+ r-x. \S+ \S+ \d+ +(\/.*(?:\.so\b|haproxy)[^/\n]*) \(deleted\)$/gm;

/** Changes when the file at `path` is written, replaced or removed. */
export function fileIdentity(path: string): string {
  const stats = statSync(path, { throwIfNoEntry: false });
  return `${path} ${stats?.ino} ${stats?.ctimeMs}`;
}

/** Notices that a worker runs code that an upgrade has replaced. The kernel knows, so no state must survive a restart. */
export class UpgradeWatch {
  readonly #clock: Clock;
  #pollAt = 0;
  /** The identities of the replacements, at the last poll. */
  #seen = '';
  #retryAt = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether to reload now. A package manager replaces files one by one, so two polls must agree. */
  isReloadDue(worker: { readonly pid: number | undefined }): boolean {
    const now = this.#clock.monotonic();
    if (now < this.#pollAt) return false;
    this.#pollAt = now + POLL_MS;
    const before = this.#seen;
    this.#seen = replacedFiles(worker.pid ?? 0)
      .map(fileIdentity)
      .join('\n');
    if (this.#seen !== before) this.#retryAt = 0;
    if (this.#seen === '' || this.#seen !== before || now < this.#retryAt) return false;
    this.#retryAt = now + RETRY_MS;
    return true;
  }
}

function replacedFiles(pid: number): string[] {
  const maps = ignoringErrors(['ENOENT', 'ESRCH', 'EACCES'], () =>
    readFileSync(`/proc/${pid}/maps`, 'utf8'),
  );
  if (!maps?.includes('(deleted)')) return [];
  return Array.from(maps.matchAll(REPLACED), ([, path = '']) => path);
}
