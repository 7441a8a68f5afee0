import { STACK_LABEL } from '../../common/docker/api-stack.ts';
import { VERSION_OF_LABEL } from '../../common/docker/file-versions.ts';
import { SwarmError } from '../../common/errors.ts';
import { newId } from '../../common/ids.ts';
import type {
  CreateConfigRequest,
  CreateSecretRequest,
  Empty,
  RemoveRequest,
  UpdateConfigObjectRequest,
  UpdateSecretRequest,
} from '../../proto/gen/swarm/control.ts';
import type { Config, Secret } from '../../proto/gen/swarm/objects.ts';
import type { ConfigSpec, SecretSpec } from '../../proto/gen/swarm/specs.ts';
import { fileOverLimits, filesOverLimits } from '../admission/object-limits.ts';
import { required } from '../admission/required.ts';
import { validateConfig, validateLabelsOnly, validateSecret } from '../admission/secret.ts';
import { refuseNew } from '../admission/violations.ts';
import {
  type ControlContext,
  requireObject,
  updateObject,
  type WriteContext,
  writeObject,
  writeOnce,
} from '../admission/write.ts';
import { namedFile, storedVersions } from '../model/file-versions.ts';
import type { FileKind, ReadTx, WriteTx } from '../store/types.ts';

/** Throws SWM_INVALID_ARGUMENT, SWM_CONFLICT for a taken name. */
export async function createSecret(
  context: ControlContext,
  request: CreateSecretRequest,
): Promise<{ secret: Secret }> {
  const spec = required(request, 'spec');
  const secret = await writeObject(context, 'secret', (tx) => {
    refuseRotatedName(tx, 'secret', spec);
    return insertSecret(context, tx, spec);
  });
  return { secret };
}

/** The write of `createSecret`. */
export function insertSecret(context: WriteContext, tx: WriteTx, spec: SecretSpec): Secret {
  validateSecret(spec);
  const secret: Secret = { id: newId(context.random), spec, internal: false };
  refuseNew(filesOverLimits(tx, 'secret', secret.id, spec));
  tx.create('secret', secret);
  return secret;
}

/** Changes labels. Throws SWM_NOT_FOUND, SWM_INVALID_ARGUMENT, SWM_OUT_OF_SEQUENCE. */
export async function updateSecret(
  context: ControlContext,
  request: UpdateSecretRequest,
): Promise<{ secret: Secret }> {
  const id = request.secretId;
  const version = required(request, 'version').index;
  const spec = required(request, 'spec');
  const updated = await updateObject(context, 'secret', { id, version }, (secret, tx) => {
    return { ...secret, spec: relabelled(tx, 'secret', id, secret.spec as SecretSpec, spec) };
  });
  return { secret: updated };
}

/** Throws SWM_NOT_FOUND, SWM_INVALID_ARGUMENT while services use it. */
export async function removeSecret(context: ControlContext, { id }: RemoveRequest): Promise<Empty> {
  await writeOnce(context, (tx) => {
    const secret = requireObject(tx, 'secret', id);
    refuseInUse(tx, 'secret', secret.spec?.annotations?.name ?? id, { secretId: id });
    tx.remove('secret', id);
    return id;
  });
  return {};
}

/** Throws SWM_INVALID_ARGUMENT, SWM_CONFLICT for a taken name. */
export async function createConfig(
  context: ControlContext,
  request: CreateConfigRequest,
): Promise<{ config: Config }> {
  const spec = required(request, 'spec');
  const config = await writeObject(context, 'config', (tx) => {
    refuseRotatedName(tx, 'config', spec);
    return insertConfig(context, tx, spec);
  });
  return { config };
}

/** The write of `createConfig`. */
export function insertConfig(context: WriteContext, tx: WriteTx, spec: ConfigSpec): Config {
  validateConfig(spec);
  const config: Config = { id: newId(context.random), spec };
  refuseNew(filesOverLimits(tx, 'config', config.id, spec));
  tx.create('config', config);
  return config;
}

/** Changes labels. Throws SWM_NOT_FOUND, SWM_INVALID_ARGUMENT, SWM_OUT_OF_SEQUENCE. */
export async function updateConfig(
  context: ControlContext,
  request: UpdateConfigObjectRequest,
): Promise<{ config: Config }> {
  const id = request.configId;
  const version = required(request, 'version').index;
  const spec = required(request, 'spec');
  const updated = await updateObject(context, 'config', { id, version }, (config, tx) => {
    return { ...config, spec: relabelled(tx, 'config', id, config.spec as ConfigSpec, spec) };
  });
  return { config: updated };
}

/** Throws SWM_NOT_FOUND, SWM_INVALID_ARGUMENT while services use it. */
export async function removeConfig(context: ControlContext, { id }: RemoveRequest): Promise<Empty> {
  await writeOnce(context, (tx) => {
    const config = requireObject(tx, 'config', id);
    refuseInUse(tx, 'config', config.spec?.annotations?.name ?? id, { configId: id });
    tx.remove('config', id);
    return id;
  });
  return {};
}

/** The spec of a secret or config with the labels of `sent`, which may differ in nothing else. */
export function relabelled<S extends SecretSpec | ConfigSpec>(
  tx: ReadTx,
  kind: 'secret' | 'config',
  id: string,
  stored: S,
  sent: S,
): S {
  validateLabelsOnly(stored, sent);
  const spec = { ...stored, annotations: sent.annotations };
  refuseNew(fileOverLimits(spec), fileOverLimits(stored));
  refuseNew(filesOverLimits(tx, kind, id, spec), filesOverLimits(tx, kind, id, stored));
  return spec;
}

/** Throws SWM_CONFLICT if the name was rotated: a new object of that name would be its oldest version. */
export function refuseRotatedName(tx: ReadTx, kind: FileKind, { annotations }: ConfigSpec): void {
  const { name = '', labels = {} } = annotations ?? {};
  if ((labels[VERSION_OF_LABEL] || name) !== name) return;
  const [latest] = storedVersions(tx, kind, name).map(namedFile);
  if (!latest || latest.name === name || latest.labels[STACK_LABEL] !== undefined) return;
  throw new SwarmError('SWM_CONFLICT', `${kind} ${name} already exists, as ${latest.name}`, {
    hint: `Change its data with "${kind} rotate ${name} FILE" in swarmctl.`,
  });
}

function refuseInUse(
  tx: ReadTx,
  kind: 'secret' | 'config',
  name: string,
  by: { readonly secretId: string } | { readonly configId: string },
): void {
  const names = tx.find('service', by).map(({ id, spec }) => spec?.annotations?.name ?? id);
  if (names.length === 0) return;
  const services = `service${names.length > 1 ? 's' : ''}: ${names.sort().join(', ')}`;
  throw new SwarmError(
    'SWM_INVALID_ARGUMENT',
    `${kind} '${name}' is in use by the following ${services}`,
  );
}
