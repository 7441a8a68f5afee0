import { checkTemplate } from '../../common/docker/task-template.ts';
import { SwarmError } from '../../common/errors.ts';
import { CLUSTER_LIMITS } from '../../common/limits/cluster.ts';
import { type Limit, limitExceeded } from '../../common/limits/limit.ts';
import type { ConfigSpec, SecretSpec } from '../../proto/gen/swarm/specs.ts';
import { invalid, validateFileName } from './names.ts';
import { fileOverLimits } from './object-limits.ts';
import { refuseNew } from './violations.ts';

const TEMPLATING = 'golang';

/** Throws SWM_INVALID_ARGUMENT, and SWM_NOT_IMPLEMENTED for a secret that a plugin is to keep. */
export function validateSecret(spec: SecretSpec): void {
  refuseNew(fileOverLimits(spec));
  validateFileName(spec.annotations);
  if (spec.driver) {
    throw new SwarmError(
      'SWM_NOT_IMPLEMENTED',
      `secret driver "${spec.driver.name}" is not supported: secrets are stored in the swarm`,
      { hint: 'Create the secret with its data, and without a driver.' },
    );
  }
  validateData('secret', spec.data, CLUSTER_LIMITS.secretBytes);
  validateTemplating(spec);
}

/** Throws SWM_INVALID_ARGUMENT. */
export function validateConfig(spec: ConfigSpec): void {
  refuseNew(fileOverLimits(spec));
  validateFileName(spec.annotations);
  validateData('config', spec.data, CLUSTER_LIMITS.configBytes);
  validateTemplating(spec);
}

/**
 * Throws SWM_INVALID_ARGUMENT unless only labels differ. Clients that read a secret back get it
 * without its data, so no data stands for the same data.
 */
export function validateLabelsOnly<S extends SecretSpec | ConfigSpec>(
  current: S | undefined,
  wanted: S,
): void {
  const sameName = current?.annotations?.name === wanted.annotations?.name;
  const sameData = wanted.data.length === 0 || current?.data.equals(wanted.data);
  if (!sameName || !sameData) throw invalid('only updates to Labels are allowed');
}

/** Clients know Docker's sentence, which does not give the size: the hint does. */
function validateData(kind: string, { length }: Uint8Array, limit: Limit): void {
  if (length > 0 && length <= limit.max) return;
  throw invalid(
    `${kind} data must be larger than 0 and less than ${limit.max + 1} bytes`,
    length > 0 ? limitExceeded(limit, 'Data', length).message : undefined,
  );
}

/** What a template may take in depends on the service: here it is only read. */
function validateTemplating({ templating, data }: SecretSpec | ConfigSpec): void {
  if (!templating) return;
  if (templating.name !== TEMPLATING) {
    throw invalid(
      `unknown templating driver "${templating.name}": only "${TEMPLATING}" is supported`,
    );
  }
  checkTemplate(Buffer.from(data).toString('utf8'));
}
