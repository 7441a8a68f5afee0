import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** The files of a git checkout as they are on disk: with uncommitted and new ones, without ignored ones. */
export class WorkingTree {
  readonly #root: string;

  constructor(root: string) {
    this.#root = root;
  }

  /** By path, a value that changes whenever the file is written, even with the same content. */
  stamps(): Map<string, string> {
    const stamps = new Map<string, string>();
    for (const path of this.#paths('ls-files', '--cached', '--others', '--exclude-standard')) {
      const stat = statSync(join(this.#root, path), { throwIfNoEntry: false });
      if (stat?.isFile()) stamps.set(path, `${stat.ino} ${stat.size} ${stat.mtimeMs}`);
    }
    return stamps;
  }

  /** Latin-1 keeps every byte of a binary file. */
  read(path: string): string {
    return readFileSync(join(this.#root, path), 'latin1');
  }

  /** What was added, changed or deleted since HEAD and `revision` diverged. */
  changedSince(revision: string): string[] {
    const args = ['merge-base', '--end-of-options', revision, 'HEAD'];
    const base = spawnSync('git', args, { cwd: this.#root, encoding: 'utf8' });
    if (base.status !== 0) throw new Error(`"${revision}" is not a revision of this history`);
    return [
      ...this.#paths('diff', '--name-only', '--no-renames', base.stdout.trim()),
      ...this.#paths('ls-files', '--others', '--exclude-standard'),
    ];
  }

  head(): string {
    return this.#git('rev-parse', 'HEAD').trim();
  }

  #paths(command: string, ...args: string[]): string[] {
    return this.#git(command, '-z', ...args)
      .split('\0')
      .filter(Boolean)
      .sort();
  }

  #git(...args: string[]): string {
    return execFileSync('git', args, { cwd: this.#root, encoding: 'utf8', maxBuffer: 1 << 26 });
  }
}
