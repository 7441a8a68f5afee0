import { lstat } from 'node:fs/promises';
import { bytesOf, decodeUtf8, type Entry, quoted } from '../../../common/formats/tar/entry.ts';
import { CliError } from '../../base/cli-error.ts';
import { isWindowsName } from '../../base/platform/files.ts';
import { IS_WINDOWS } from '../../base/platform/paths.ts';

const SHOWN = 10;

/** The entries of an archive that the local file system cannot hold. Paths hold bytes, as in an `Entry`. */
export class Omissions {
  /** By path in the archive, without a trailing slash. */
  readonly #reasons = new Map<string, string>();
  /** Local paths, by the form in which Windows and macOS compare them. */
  readonly #spellings = new Map<string, string>();

  /** Whether `entry` must not be written to `path`. */
  async excludes(entry: Entry, path: string): Promise<boolean> {
    if (this.#covers(entry.path)) return true;
    const reason =
      (IS_WINDOWS && windowsRefusal(entry)) ||
      (entry.type === 'link' && this.#covers(entry.target) && 'a hard link to an omitted file') ||
      ((await this.#collides(path)) && 'another name differs only in case or Unicode form');
    if (reason) this.add(entry, reason);
    return Boolean(reason);
  }

  add({ path }: Entry, reason: string): void {
    this.#reasons.set(path.replace(/\/+$/, ''), reason);
  }

  throwIfAny(): void {
    const { size } = this.#reasons;
    if (size === 0) return;
    const lines = [
      'the copy is incomplete, because this file system cannot hold:',
      ...[...this.#reasons].slice(0, SHOWN).map(([path, why]) => `  ${quoted(path)}: ${why}`),
      ...(size > SHOWN ? [`  and ${size - SHOWN} more`] : []),
      'Copy to "-" for a tar archive of everything.',
    ];
    throw new CliError(lines.join('\n'));
  }

  #covers(path: string): boolean {
    if (this.#reasons.size === 0) return false;
    return path
      .split('/')
      .some((_, at, names) => this.#reasons.has(names.slice(0, at + 1).join('/')));
  }

  async #collides(path: string): Promise<boolean> {
    const folded = decodeUtf8(path).normalize().toUpperCase();
    const first = this.#spellings.get(folded) ?? path;
    this.#spellings.set(folded, first);
    if (first === path) return false;
    const [a, b] = await Promise.all(
      [first, path].map((one) => lstat(bytesOf(one), { bigint: true }).catch(() => undefined)),
    );
    return a !== undefined && a.ino === b?.ino;
  }
}

export function windowsRefusal({
  path,
  type,
  target,
}: Pick<Entry, 'path' | 'type' | 'target'>): string | undefined {
  const allows = (names: string[]) =>
    names.every((name) => name === '.' || name === '..' || isWindowsName(decodeUtf8(name)));
  // The destination replaces the first component.
  const own = [path, ...(type === 'link' ? [target] : [])].flatMap((one) =>
    one.split('/').slice(1),
  );
  if (!allows(own)) return 'Windows does not allow this name';
  // Node.js opens the target to learn its type, which for //HOST/SHARE would log in to that host.
  const isPortable = type !== 'symlink' || (!target.startsWith('/') && allows(target.split('/')));
  return isPortable ? undefined : "the symlink's target is not a relative Windows path";
}
