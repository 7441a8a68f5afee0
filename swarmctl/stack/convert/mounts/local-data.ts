/** Relative bind mounts that hold data rather than project files, and the commands that bring that data in. */

import { basename, dirname, posix, resolve } from 'node:path';
import { invalid } from '../../../../common/base/errors.ts';
import { shellWord } from '../../../../common/base/text.ts';
import { isWithin, relativePosix, toPosix } from '../../../base/platform/paths.ts';
import { type LocalFile, objectName, shownPath, UncopyableError } from '../local-files.ts';
import type { StackScope } from '../scope.ts';
import type { BindScope } from './bind-layout.ts';
import { pathInVolume } from './seeds.ts';

const MIGRATE = 'swarmctl cluster migrate --from ssh://HOST --compose';
const SQLITE_HEADER = 'SQLite format 3\0';
/** Of PostgreSQL, MySQL, MongoDB, Redis, LevelDB and LMDB. */
const DATABASE_FILE = /^(PG_VERSION|ibdata1|WiredTiger|MANIFEST-\d+|.+\.(rdb|aof|mdb))$/;

/** Runs the conversion of a bind. If its files cannot be copied, the error has the commands that can. */
export function withImportAdvice<T>(scope: BindScope, convert: () => T): T {
  try {
    return convert();
  } catch (error) {
    const { stack, layout, bind } = scope;
    const { code, path, message } = error as NodeJS.ErrnoException;
    const isDenied = code === 'EACCES' || code === 'EPERM';
    if (!path || !(isDenied || error instanceof UncopyableError)) throw error;
    const cause = isDenied ? `you may not read ${shownPath(stack, path)}` : message;
    const root = layout.roots.findLast((one) => isWithin(path, one)) ?? resolve(bind.source ?? '');
    const volume = objectName(stack, root);
    // The deployed volume is newer than these files.
    if (layout.deployed.has(volume))
      throw invalid(
        cause,
        `To keep the deployed data, mount a named volume with \`name: ${volume}\`.`,
      );
    throw invalid(cause, importAdvice(scope, root));
  }
}

/** For the first copy of writable files. Refuses a database that is open, since its copy may be corrupt. */
export function checkDatabases({ stack, report }: BindScope, files: readonly LocalFile[]): void {
  const databases = files.filter((file) => isDatabase(stack, file)).map(({ path }) => path);
  for (const path of databases) {
    const marks = [`${path}-wal`, resolve(path, '../postmaster.pid')];
    const mark = marks.find((one) => stack.files.stat(one)?.size);
    if (mark)
      throw new UncopyableError(
        path,
        `${shownPath(stack, mark)} belongs to a database that is open, or was not closed`,
      );
  }
  if (databases[0])
    report.warn(
      `${shownPath(stack, databases[0])} is a database file, and its copy lacks any later writes. If Compose runs this project, move it with "${MIGRATE}" instead`,
    );
}

function isDatabase({ files }: StackScope, { path, info }: LocalFile): boolean {
  if (info.kind !== 'file' || info.size === 0) return false;
  return (
    DATABASE_FILE.test(basename(path)) ||
    files.read(path, SQLITE_HEADER.length).toString() === SQLITE_HEADER
  );
}

function importAdvice({ stack, bind }: BindScope, root: string): string {
  const source = resolve(bind.source ?? '');
  const volume = objectName(stack, root);
  const isFile = isRegularFile(stack, root);
  const isBelow = !isWithin(source, root);
  const subpath = isBelow ? '' : pathInVolume(root, source, isFile);
  const target = isBelow ? posix.join(bind.target, relativePosix(source, root)) : bind.target;
  const mount = subpath
    ? { type: 'volume', source: volume, target, read_only: bind.read_only, volume: { subpath } }
    : `${volume}:${target}${bind.read_only ? ':ro' : ''}`;
  const operands = isFile ? ['-h', '-C', dirname(root), `./${basename(root)}`] : ['-C', root, '.'];
  // GNU tar expands backslash escapes in names.
  if (toPosix(root).includes('\\')) operands.unshift('--no-unquote');
  return [
    'Build code into the image, and move data into a volume.',
    '  If Compose runs this project (on this machine: --from unix:///var/run/docker.sock):',
    `    ${MIGRATE}`,
    '  Otherwise stop its writers, and choose a NODE from "swarmctl node ls":',
    `    sudo tar --numeric-owner -cf - ${operands.map(shellWord).join(' ')} | swarmctl volume import NODE/${volume}`,
    `  Then ${isBelow ? 'add the mount' : 'replace this mount with'}: ${JSON.stringify(mount).replaceAll('$', () => '$$')}`,
    `  and add to the top-level volumes: ${volume}: { external: true }`,
  ].join('\n');
}

function isRegularFile({ files }: StackScope, path: string): boolean {
  try {
    return files.stat(path)?.kind === 'file';
  } catch {
    return false; // Its parent is unreadable too.
  }
}
