import { createReadStream } from 'node:fs';
import { errorMessage } from '../../../common/base/errors.ts';
import { BACKUP_ACCESS_LIMITS } from '../../../common/limits/backup-access.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { CliError } from '../../base/cli-error.ts';
import type { Context } from '../../output/context.ts';

/** Parses a file, or standard input for `-`. Errors name `source`, the option or variable. */
export async function readSecretFile<T>(
  context: Pick<Context, 'input'>,
  source: string,
  path: string,
  parse: (bytes: Buffer) => T,
): Promise<T> {
  try {
    const chunks: Buffer[] = [];
    let size = 0;
    for await (const chunk of path === '-' ? context.input : createReadStream(path)) {
      chunks.push(Buffer.from(chunk));
      size += chunk.length;
      checkLimit(BACKUP_ACCESS_LIMITS.file, 'file size', size);
    }
    return parse(Buffer.concat(chunks));
  } catch (error) {
    // Not quoted: the user may have passed the secret instead of its path.
    const isMissing = /^(ENOENT|ENAMETOOLONG)$/.test((error as NodeJS.ErrnoException).code ?? '');
    throw new CliError(
      isMissing ? `${source}: no such file` : `${source} ${path}: ${errorMessage(error)}`,
    );
  }
}
