import { posix } from 'node:path';
import { invalid, SwarmError } from '../../../common/base/errors.ts';
import { splitPair } from '../../../common/base/text.ts';
import type { TemplateFunction } from '../../../common/formats/go-template/index.ts';
import { expandTemplate, type TemplateScope } from '../../../common/workloads/tasks/template.ts';
import type { Config, Secret } from '../../../proto/gen/swarm/objects.ts';
import type { ContainerSpec, FileTarget } from '../../../proto/gen/swarm/specs.ts';
import type { InjectedFile } from '../../engine/types.ts';
import { TemporaryError } from '../controller.ts';

/** The secrets and configs that the manager sent to this node. */
export interface Dependencies {
  readonly secrets: ReadonlyMap<string, Secret>;
  readonly configs: ReadonlyMap<string, Config>;
  /** False until the first whole set of assignments: what is missing may still come. */
  readonly complete: boolean;
}

/** The files that a task gets from its secrets and configs, templates in them expanded. */
export function injectedFiles(
  spec: ContainerSpec,
  dependencies: Dependencies,
  scope: TemplateScope,
): InjectedFile[] {
  const payloads = { ...scope, functions: payloadFunctions(spec, dependencies) };
  const secrets = spec.secrets.map(({ secretId, secretName, file }) => {
    const secret = require(dependencies, dependencies.secrets.get(secretId), 'secret', secretName);
    const data = payload(
      `secret ${secretName}`,
      secret.spec?.data,
      secret.spec?.templating?.name,
      payloads,
    );
    return injected(file, '/run/secrets', secretName, data, true);
  });
  const configs = spec.configs.flatMap(({ configId, configName, target }) => {
    if (target?.$case === 'runtime') return [];
    const config = require(dependencies, dependencies.configs.get(configId), 'config', configName);
    const templating = config.spec?.templating?.name;
    const data = payload(`config ${configName}`, config.spec?.data, templating, payloads);
    // A config that is filled in may have taken in a secret, and is guarded like one.
    return [injected(target?.file, '/', configName, data, templating === GOLANG)];
  });
  return [...secrets, ...configs];
}

const GOLANG = 'golang';
const DEFAULT_MODE = 0o444;

function require<T>(
  dependencies: Dependencies,
  found: T | undefined,
  kind: string,
  name: string,
): T {
  if (found) return found;
  if (!dependencies.complete) throw new TemporaryError(`${kind} ${name} has not been received yet`);
  throw new SwarmError('SWM_NOT_FOUND', `${kind} ${name} was not sent to this node`, {
    hint: `Check that the ${kind} still exists.`,
  });
}

function injected(
  file: FileTarget | undefined,
  directory: string,
  name: string,
  data: Uint8Array,
  secret: boolean,
): InjectedFile {
  return {
    // ".." leads up as far as the container's root.
    path: posix.resolve(directory, file?.name || name),
    uid: Number(file?.uid || 0),
    gid: Number(file?.gid || 0),
    mode: file?.mode || DEFAULT_MODE,
    data,
    secret,
  };
}

function payload(
  subject: string,
  data: Uint8Array = new Uint8Array(),
  templating: string | undefined,
  scope: TemplateScope,
): Uint8Array {
  if (templating !== GOLANG) return data;
  return Buffer.from(expandTemplate(Buffer.from(data).toString('utf8'), scope, subject));
}

/** `secret`, `config` and `env`, by which a template takes in the task's other values. */
function payloadFunctions(
  spec: ContainerSpec,
  { secrets, configs }: Dependencies,
): Record<string, TemplateFunction> {
  const text = (data: Uint8Array | undefined) => Buffer.from(data ?? []).toString('utf8');
  const missing = (kind: string, target: unknown) =>
    invalid(`template references ${kind} "${target}", which is not set`);
  // Maps, since a template may call these thousands of times. The first reference to a name wins.
  const secretIds = new Map<unknown, string>(
    spec.secrets.toReversed().map((s) => [s.file?.name || s.secretName, s.secretId]),
  );
  const configIds = new Map<unknown, string>(
    spec.configs
      .toReversed()
      .map((c) => [c.target?.$case === 'file' ? c.target.file.name : c.configName, c.configId]),
  );
  const variables = new Map(spec.env.filter((entry) => entry.includes('=')).map(splitPair));
  return {
    secret: (target) => {
      const id = secretIds.get(target);
      if (id === undefined) throw missing('secret', target);
      return text(secrets.get(id)?.spec?.data);
    },
    config: (target) => {
      const id = configIds.get(target);
      if (id === undefined) throw missing('config', target);
      return text(configs.get(id)?.spec?.data);
    },
    env: (name) => variables.get(`${name}`) ?? '',
  };
}
