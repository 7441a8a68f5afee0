import fsp, { type FileHandle } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { basename } from 'node:path';

/** Before the operation begins, while it is under way, or when it has succeeded or failed and nobody knows yet. */
export type Stage = 'before' | 'during' | 'after';
export const STAGES: readonly Stage[] = ['before', 'during', 'after'];

/** One moment in the life of a process: the `nth` operation of a kind, in its order. */
export interface KillPoint {
  /** Such as `batch sync` or `rename keys.json`. Without it, all operations count. */
  readonly kind?: string;
  readonly stage: Stage;
  /** From 1. */
  readonly nth: number;
}

export function describePoint({ stage, kind = 'operation', nth }: KillPoint): string {
  return `${stage} ${kind} #${nth}`;
}

/**
 * Ends this process by SIGKILL at a point of its disk operations. What it did before and what it did
 * not do then follows from the point alone, not from how fast the machine is.
 */
export class KillPoints {
  /** How often each kind of operation was begun. */
  readonly counts = new Map<string, number>();
  readonly #wanted: KillPoint | undefined;
  #matches = 0;
  /** Prefixes the kinds from now on, so that a point can name a step of a script. */
  phase = '';
  /** Called before each operation begins. */
  onBegin: ((name: string) => void) | undefined;

  constructor(wanted: KillPoint | undefined) {
    this.#wanted = wanted;
  }

  async around<T>(name: string, operation: () => Promise<T>): Promise<T> {
    this.onBegin?.(name);
    const kind = this.phase + name;
    this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1);
    const isIt = (this.#wanted?.kind ?? kind) === kind && ++this.#matches === this.#wanted?.nth;
    const stage = this.#wanted?.stage;
    if (isIt && stage === 'before') die();
    const running = operation();
    if (isIt && stage === 'during') die();
    return running.finally(() => isIt && stage === 'after' && die());
  }

  /** Has every file that is written, synced, renamed or removed from here on go through `around`. */
  watchFiles(onSynced: (path: string) => void): void {
    const { open, rename, rm } = fsp;
    fsp.rename = (from, to) => this.around(`rename ${nameOf(to)}`, () => rename(from, to));
    fsp.rm = (path, options) => this.around(`remove ${nameOf(path)}`, () => rm(path, options));
    fsp.open = async (path, ...rest) => {
      const opened = await this.around(`open ${nameOf(path)}`, () => open(path, ...rest));
      return this.#watched(opened, nameOf(path), () => onSynced(String(path)));
    };
    syncBuiltinESMExports();
  }

  #watched(file: FileHandle, name: string, onSynced: () => void): FileHandle {
    const { writeFile, sync, datasync, truncate, write } = file;
    file.writeFile = (...args) => this.around(`write ${name}`, () => writeFile.apply(file, args));
    file.sync = () => this.around(`sync ${name}`, () => sync.call(file).then(onSynced));
    file.datasync = () => this.around(`sync ${name}`, () => datasync.call(file).then(onSynced));
    file.truncate = (size) => this.around(`truncate ${name}`, () => truncate.call(file, size));
    file.write = ((...args: Parameters<typeof write>) =>
      this.around(`write ${name}`, () => write.apply(file, args))) as typeof write;
    return file;
  }
}

function die(): never {
  process.kill(process.pid, 'SIGKILL');
  // The signal is there before this returns.
  throw new Error('not reached');
}

/** The name without what differs between runs: a temporary file's suffix, and LevelDB's numbers. */
function nameOf(path: unknown): string {
  return basename(String(path))
    .replace(/^\.(.+)\.[0-9a-f]{12}$/, '$1')
    .replace(/^\d+\./, 'N.');
}
