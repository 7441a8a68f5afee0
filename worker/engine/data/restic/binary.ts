import { execFile } from 'node:child_process';
import { access, constants } from 'node:fs/promises';
import { isAbsolute, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { errorMessage, failedPrecondition } from '../../../../common/base/errors.ts';
import { isTooOld, REQUIRED_PROGRAMS } from '../../../../common/system/required-programs.ts';

const OLDEST = REQUIRED_PROGRAMS.restic.minimum;
const REMEDY = `Install the swarm-ts package, which includes restic, or put restic ${OLDEST} or later in swarmd's PATH.`;
/** The package has restic beside the daemon's bundle. */
const OWN_DIRECTORY = fileURLToPath(new URL('.', import.meta.url));
const VERSION_TIMEOUT_MS = 30_000;

/** The path of the packaged restic, or else of the first in `searchPath`. */
export async function findRestic(searchPath: string): Promise<string> {
  for (const directory of [OWN_DIRECTORY, ...searchPath.split(':').filter(isAbsolute)]) {
    const path = join(directory, 'restic');
    try {
      await access(path, constants.X_OK);
    } catch {
      continue;
    }
    await checkVersion(path);
    return path;
  }
  throw failedPrecondition('restic is not installed', REMEDY);
}

async function checkVersion(path: string): Promise<void> {
  const options = { env: {}, timeout: VERSION_TIMEOUT_MS };
  const { stdout } = await promisify(execFile)(path, ['version'], options).catch((error) => {
    throw failedPrecondition(`cannot run ${path}: ${errorMessage(error).trim()}`, REMEDY);
  });
  const version = /^restic (\d+\.\d+\.\d+)/.exec(stdout)?.[1];
  if (!version) throw failedPrecondition(`${path} does not report a restic version`, REMEDY);
  if (!isTooOld('restic', version)) return;
  throw failedPrecondition(`${path} is restic ${version}, but backups need ${OLDEST}`, REMEDY);
}
