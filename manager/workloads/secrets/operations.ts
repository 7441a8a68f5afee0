import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import { conflict, invalid } from '../../../common/base/errors.ts';
import { newId } from '../../../common/base/ids.ts';
import { VERSION_OF_LABEL } from '../../../common/workloads/file-versions.ts';
import type {
  CreateConfigRequest,
  CreateSecretRequest,
  Empty,
  RemoveRequest,
  UpdateConfigObjectRequest,
  UpdateSecretRequest,
} from '../../../proto/gen/swarm/control.ts';
import type { Config, Secret } from '../../../proto/gen/swarm/objects.ts';
import type { RequestOrigin } from '../../../proto/gen/swarm/origin.ts';
import type { ConfigSpec, SecretSpec } from '../../../proto/gen/swarm/specs.ts';
import { withOwner } from '../../admission/owner.ts';
import { required } from '../../admission/required.ts';
import { checkRotation } from '../../admission/routes/secrets.ts';
import { admitFile } from '../../admission/secret.ts';
import {
  type ControlContext,
  refuseStale,
  requireObject,
  writeAdmitted,
  writeOnce,
} from '../../admission/write.ts';
import { namedFile, storedVersions } from '../../model/file-versions.ts';
import { nameOf } from '../../model/specs/specs.ts';
import type { FileKind, ObjectTypes, ReadTx, WriteTx } from '../../store/types.ts';

export async function createSecret(
  context: ControlContext,
  request: CreateSecretRequest,
): Promise<{ secret: Secret }> {
  return { secret: await createFile(context, 'secret', required(request, 'spec')) };
}

export async function updateSecret(
  context: ControlContext,
  request: UpdateSecretRequest,
): Promise<{ secret: Secret }> {
  return { secret: await updateFile(context, 'secret', request.secretId, request) };
}

export function removeSecret(context: ControlContext, { id }: RemoveRequest): Promise<Empty> {
  return removeFile(context, 'secret', id);
}

export async function createConfig(
  context: ControlContext,
  request: CreateConfigRequest,
): Promise<{ config: Config }> {
  return { config: await createFile(context, 'config', required(request, 'spec')) };
}

export async function updateConfig(
  context: ControlContext,
  request: UpdateConfigObjectRequest,
): Promise<{ config: Config }> {
  return { config: await updateFile(context, 'config', request.configId, request) };
}

export function removeConfig(context: ControlContext, { id }: RemoveRequest): Promise<Empty> {
  return removeFile(context, 'config', id);
}

/** Creates the secret or config `id`, or changes its labels. */
export function putFile<K extends FileKind>(
  tx: WriteTx,
  kind: K,
  id: string,
  spec: SecretSpec | ConfigSpec,
  origin?: RequestOrigin,
): ObjectTypes[K] {
  const file = withOwner(tx, kind, admitFile(tx, kind, id, spec), origin);
  tx[tx.get(kind, id) ? 'update' : 'create'](kind, file);
  return file;
}

/** Throws SWM_CONFLICT if the name was rotated: a new object of that name would be its oldest version. */
export function refuseRotatedName(tx: ReadTx, kind: FileKind, { annotations }: ConfigSpec): void {
  const { name = '', labels = {} } = annotations ?? {};
  if ((labels[VERSION_OF_LABEL] || name) !== name) return;
  const [latest] = storedVersions(tx, kind, name).map(namedFile);
  if (!latest || latest.name === name || latest.labels[STACK_LABEL] !== undefined) return;
  throw conflict(
    `${kind} ${name} already exists, as ${latest.name}`,
    `Change its data with "${kind} rotate ${name} FILE" in swarmctl.`,
  );
}

/** Throws SWM_INVALID_ARGUMENT, SWM_CONFLICT for a taken name. */
function createFile<K extends FileKind>(
  context: ControlContext,
  kind: K,
  spec: SecretSpec | ConfigSpec,
): Promise<ObjectTypes[K]> {
  return writeAdmitted(context, kind, (tx) => {
    refuseRotatedName(tx, kind, spec);
    if (kind === 'secret') checkRotation(tx, spec, context.clock.now());
    return putFile(tx, kind, newId(context.random), spec);
  });
}

/** Changes labels. Throws SWM_NOT_FOUND, SWM_INVALID_ARGUMENT, SWM_OUT_OF_SEQUENCE. */
function updateFile<K extends FileKind>(
  context: ControlContext,
  kind: K,
  id: string,
  request: UpdateSecretRequest | UpdateConfigObjectRequest,
): Promise<ObjectTypes[K]> {
  const version = required(request, 'version').index;
  const spec = required(request, 'spec');
  return writeAdmitted(context, kind, (tx) => {
    refuseStale(requireObject(tx, kind, id), version);
    return putFile(tx, kind, id, spec, context.origin);
  });
}

/** Throws SWM_NOT_FOUND, SWM_INVALID_ARGUMENT while services use it. */
async function removeFile(context: ControlContext, kind: FileKind, id: string): Promise<Empty> {
  await writeOnce(context, (tx) => {
    refuseInUse(tx, kind, requireObject(tx, kind, id));
    tx.remove(kind, id);
    return id;
  });
  return {};
}

function refuseInUse(tx: ReadTx, kind: FileKind, { id, spec }: Secret | Config): void {
  const users = tx.find('service', kind === 'secret' ? { secretId: id } : { configId: id });
  const names = users.map((service) => nameOf(service.spec) || service.id);
  if (names.length === 0) return;
  const services = `service${names.length > 1 ? 's' : ''}: ${names.sort().join(', ')}`;
  throw invalid(`${kind} '${nameOf(spec) || id}' is in use by the following ${services}`);
}
