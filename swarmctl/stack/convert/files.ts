/** Secrets and configs. */

import type { FileTarget } from '../../../common/api/docker/service-spec.ts';
import type { StackFile } from '../../../common/api/stacks/stack.ts';
import { compact } from '../../../common/base/compact.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { referencesOf } from '../../compose/load/normalize.ts';
import type { Config } from '../../compose/project.ts';
import { defaultMode } from './file-modes.ts';
import type { Report } from './report.ts';
import { definedServices, type ServiceScope, type StackScope, stackLabels } from './scope.ts';

export type FileKind = 'secrets' | 'configs';

/** A secret or config in a container. */
export interface FileMount {
  readonly kind: FileKind;
  readonly name: string;
  readonly file: FileTarget;
}

export const DATA_LIMITS = {
  secrets: CLUSTER_LIMITS.secretBytes,
  configs: CLUSTER_LIMITS.configBytes,
} as const;

export function addDeclaredFiles(stack: StackScope, kind: FileKind): void {
  const skipped = kind === 'secrets' ? buildOnlySecrets(stack) : undefined;
  for (const [key, declared] of Object.entries<Config>(stack.project[kind] ?? {})) {
    if (declared.external || skipped?.has(key)) continue;
    const report = stack.report.at(kind, key);
    const driver = report.at('template_driver').oneOf(declared.template_driver, ['golang']);
    const data = dataOf(stack, kind, key, declared, report);
    if (!data) continue;
    report.attempt(() => checkLimit(DATA_LIMITS[kind], 'size', data.length));
    const file = compact({
      Name: declared.name,
      Labels: stackLabels(stack, declared.labels),
      Templating: driver && { Name: driver },
      ...payload(data),
    });
    if (stack[kind].has(file.Name)) report.at('name').refuse(`${file.Name} is already in use`);
    stack[kind].set(file.Name, file);
  }
}

/** These are not stored in the swarm. */
function buildOnlySecrets(stack: StackScope): Set<string> {
  const references = definedServices(stack)
    .flatMap(referencesOf)
    .filter(({ kind }) => kind === 'secrets');
  const keys = new Set(references.map(({ key }) => key));
  for (const { key, path } of references) if (path[0] !== 'build') keys.delete(key);
  return keys;
}

/** Swarm refuses empty data, so an empty file is a template that expands to nothing. */
export function payload(data: Buffer): Pick<StackFile, 'Data' | 'Templating'> {
  if (data.length > 0) return { Data: data.toString('base64') };
  return { Data: btoa('{{""}}'), Templating: { Name: 'golang' } };
}

export function dataOf(
  { files, loaded }: StackScope,
  kind: FileKind,
  key: string,
  { content, environment, file }: Config,
  report: Report,
): Buffer | undefined {
  if (file !== undefined) {
    return report.at('file').attempt(() => files.read(file, DATA_LIMITS[kind].max + 1));
  }
  if (environment === undefined) return Buffer.from(content ?? '');
  const value = loaded.resourceVariable(kind, key);
  if (value !== undefined) return Buffer.from(value);
  return report.at('environment').refuse(`the variable ${environment} is not set`);
}

export function declaredFileMounts(scope: ServiceScope, kind: FileKind): FileMount[] {
  const { stack, service } = scope;
  return (service[kind] ?? []).map(({ source, target, uid, gid, mode }, index) => {
    // `docker stack deploy` sends the default target as a relative name.
    const isDefault = !target || (kind === 'secrets' && target === `/run/secrets/${source}`);
    const Name = isDefault ? source : target;
    const Mode = mode ?? defaultMode(scope, { kind, index, source, target: Name });
    return {
      kind,
      name: stack.project[kind]?.[source]?.name ?? source,
      file: { Name, UID: uid || '0', GID: gid || '0', Mode },
    };
  });
}
