// Build secrets and additional contexts, as flags and Compose files write them.
import { checkContextName, checkSecretId } from '../../common/docker/build/inputs.ts';
import { BUILD_LIMITS } from '../../common/limits/image.ts';
import { checkLimit } from '../../common/limits/limit.ts';
import { CliError } from '../base/cli-error.ts';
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
