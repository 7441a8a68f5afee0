import { errorMessage } from '../../common/base/errors.ts';
import { BUILD_LIMITS } from '../../common/limits/image.ts';
import { CliError } from '../base/cli-error.ts';
import { diskFiles } from '../base/disk-files.ts';
import { splitCsv } from '../options/parse.ts';
import { type BuildSecret, checkSecret } from './build-sources.ts';

const SECRET_FIELD = /^(id|src|source|env|type(?==(?:file|env)$))=(.+)$/is;

/** With only an ID, the source is the variable of that name, or else the file. */
export function readSecretFlag(flag: string, env: NodeJS.ProcessEnv): BuildSecret {
  const fields = splitCsv(flag).map((field) => SECRET_FIELD.exec(field) ?? []);
  const options: Record<string, string | undefined> = Object.fromEntries(
    fields.map(([, key = '', value]) => [key.toLowerCase(), value]),
  );
  const { id, type, source, src = source, env: variable } = options;
  // A mistaken flag may hold the secret itself, so it is not quoted.
  if (!id || '' in options)
    throw new CliError('invalid --secret: use id=ID,src=FILE or id=ID,env=VARIABLE');
  const name = variable ?? src ?? id;
  if (variable || type === 'env' || (!type && !src && env[id] !== undefined)) {
    const value = env[name];
    if (value === undefined) throw new CliError(`the variable of secret ${id} is not set`);
    return checkSecret({ id, data: Buffer.from(value) });
  }
  return checkSecret({ id, data: readSecretFile(id, name), file: name });
}

function readSecretFile(id: string, path: string): Buffer {
  try {
    return diskFiles.read(path, BUILD_LIMITS.secret.max + 1);
  } catch (error) {
    throw new CliError(`cannot read secret ${id}: ${errorMessage(error)}`);
  }
}
