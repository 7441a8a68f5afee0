// Build secrets and additional contexts, as flags and Compose files write them.
import { checkContextName, checkSecretId } from '../../common/build/build-inputs.ts';
import { errorMessage } from '../../common/errors.ts';
import { BUILD_LIMITS } from '../../common/limits/image.ts';
import { checkLimit } from '../../common/limits/limit.ts';
import { CliError } from '../cli-error.ts';
import { splitCsv } from '../options/parse.ts';
import { diskFiles } from '../stack/convert/disk-files.ts';
import { parseImage } from './reference.ts';

export interface BuildSecret {
  readonly id: string;
  readonly data: Buffer;
  /** Absent for a variable. */
  readonly file?: string | undefined;
}

export interface AdditionalContext {
  readonly name: string;
  readonly kind: 'directory' | 'image' | 'service';
  /** A path, a reference or the key of a service. */
  readonly source: string;
}

const SECRET_FIELD = /^(id|src|source|env|type(?==(?:file|env)$))=(.+)$/is;

export function parseAdditionalContext(name: string, value: string): AdditionalContext {
  checkContextName(name);
  const [, scheme, source = ''] = /^(docker-image:\/\/|service:)(.*)$/s.exec(value) ?? [];
  if (scheme === 'service:') return { name, kind: 'service', source };
  if (scheme) {
    parseImage(source);
    return { name, kind: 'image', source };
  }
  if (!/:\/\/|^(github\.com\/|git@)/.test(value)) return { name, kind: 'directory', source: value };
  throw new CliError(
    `the build context ${name} is neither a local directory nor docker-image://IMAGE: clone or download it, or load an OCI layout with "swarmctl load"`,
  );
}

export function checkSecret(secret: BuildSecret): BuildSecret {
  checkSecretId(secret.id);
  checkLimit(BUILD_LIMITS.secret, `secret ${secret.id}`, secret.data.length);
  return secret;
}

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
