import { invalid, SwarmError } from '../../common/base/errors.ts';
import { CLUSTER_LIMITS as LIMITS } from '../../common/limits/cluster.ts';
import { type Limit, limitExceeded } from '../../common/limits/limit.ts';
import { checkTemplate } from '../../common/workloads/tasks/template.ts';
import { type ConfigSpec, SecretSpec } from '../../proto/gen/swarm/specs.ts';
import { fileBytes } from '../store/encoding/sizes.ts';
import { emptyObject } from '../store/kinds.ts';
import type { FileKind, ObjectTypes, ReadTx, WriteTx } from '../store/types.ts';
import { admitFeatures } from './feature-gate.ts';
import { fieldsOver, sizeOver } from './field-limits.ts';
import { validateFileName } from './names.ts';

import { amountOver, headroomOf, refuseNew, type Violations } from './violations.ts';

const TEMPLATING = 'golang';

/** The secret or config `id` as a request leaves it. A stored one takes only the labels of `sent`. */
export function admitFile<K extends FileKind>(
  tx: WriteTx,
  kind: K,
  id: string,
  sent: SecretSpec | ConfigSpec,
): ObjectTypes[K] {
  const before = tx.get(kind, id);
  const stored = before?.spec;
  if (stored) validateLabelsOnly(stored, sent);
  const spec = stored ? { ...stored, annotations: sent.annotations } : sent;
  refuseNew(fileOverLimits(spec), stored && fileOverLimits(stored));
  if (!stored) validateFile(kind, spec);
  refuseNew(filesOverLimits(tx, kind, id, spec), stored && filesOverLimits(tx, kind, id, stored));
  const after = { ...(before ?? emptyObject(kind, id)), spec } as ObjectTypes[K];
  admitFeatures(tx, kind, { before, after });
  return after;
}

/** Throws SWM_INVALID_ARGUMENT, and SWM_NOT_IMPLEMENTED for a secret that a plugin is to keep. */
export function validateFile(kind: FileKind, spec: SecretSpec | ConfigSpec): void {
  validateFileName(spec.annotations);
  if ('driver' in spec && spec.driver) {
    throw new SwarmError(
      'SWM_NOT_IMPLEMENTED',
      `secret driver "${spec.driver.name}" is not supported: secrets are stored in the swarm`,
      { hint: 'Create the secret with its data, and without a driver.' },
    );
  }
  validateData(kind, spec.data, kind === 'secret' ? LIMITS.secretBytes : LIMITS.configBytes);
  validateTemplating(spec);
}

/**
 * Throws SWM_INVALID_ARGUMENT unless only labels differ. Clients that read a secret back get it
 * without its data, so no data stands for the same data.
 */
function validateLabelsOnly<S extends SecretSpec | ConfigSpec>(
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

/** Of a secret or config, apart from its data. */
export function* fileOverLimits(spec: SecretSpec | ConfigSpec): Violations {
  const metadata = { ...spec, data: Buffer.alloc(0) };
  yield* fieldsOver(metadata);
  yield* sizeOver(LIMITS.metadataBytes, 'Spec', metadata, SecretSpec.encode(metadata).len);
}

/** The limits on all secrets or all configs together, with `spec` as the spec of `id`. */
export function* filesOverLimits(
  tx: ReadTx,
  kind: FileKind,
  id: string,
  spec: SecretSpec | ConfigSpec,
): Violations {
  const stored = tx.get(kind, id);
  const count = tx.count(kind) + (stored ? 0 : 1);
  const bytes = tx.fileBytes(kind) - fileBytes(stored?.spec) + fileBytes(spec);
  yield* amountOver(LIMITS.files, kind === 'secret' ? 'Secrets' : 'Configs', count);
  const field = `Data, with the other ${kind}s`;
  yield* amountOver(LIMITS.totalFileBytes, field, bytes, headroomOf(LIMITS.metadataBytes.max));
}
