import assert from 'node:assert/strict';
import { dirname, resolve } from 'node:path';
import type { ServiceSpec } from '../../../../common/api/docker/service-spec.ts';
import type { FileAccess } from '../../../../swarmctl/base/disk-files.ts';
import {
  type Conversion,
  type ConvertOptions,
  convertProject,
} from '../../../../swarmctl/stack/convert/index.ts';
import { loadFiles } from '../compose/memory-host.ts';

/** Test data that is not part of the repository. */
export const SHARED_DATA = resolve('../shared/data/compose');

export interface Setup extends Partial<ConvertOptions> {
  /** Contents by path below /app. */
  readonly tree?: Record<string, string>;
  readonly env?: Record<string, string>;
}

/** Converts /app/compose.yaml, whose stack is `app` unless it has a name. */
export function convert(yaml: string, { tree = {}, env = {}, ...options }: Setup = {}): Conversion {
  const loaded = loadFiles({ ...tree, 'compose.yaml': yaml }, { env });
  return convertProject(loaded, { ...options, files: options.files ?? memoryFiles(tree) });
}

/** Converts one service, `web`, written as the inside of a YAML flow mapping. */
export function convertWeb(keys: string, setup?: Setup & { readonly rest?: string }) {
  const conversion = convert(
    `services:\n  web: { image: web, ${keys} }\n${setup?.rest ?? ''}`,
    setup,
  );
  const web = specOf(conversion, 'web');
  return { ...conversion, web, container: web.TaskTemplate.ContainerSpec! };
}

export function specOf({ spec }: Conversion, key: string): ServiceSpec {
  const service = spec.Services.find(({ Key }) => Key === key);
  assert.ok(service, `no service ${key}`);
  return service.Spec;
}

export function memoryFiles(tree: Record<string, string>): FileAccess {
  const files = new Map(Object.entries(tree).map(([path, text]) => [resolve('/app', path), text]));
  const directories = new Map<string, Set<string>>([['/app', new Set()]]);
  for (const file of files.keys()) {
    for (let path = file; path !== '/'; path = dirname(path)) {
      const names = directories.get(dirname(path)) ?? new Set();
      directories.set(dirname(path), names.add(path.replace(/.*\//, '')));
    }
  }
  return {
    stat(realPath) {
      const text = files.get(realPath);
      if (text === undefined && !directories.has(realPath)) return undefined;
      const kind = text === undefined ? 'directory' : 'file';
      return { kind, realPath, size: text?.length ?? 0, mode: 0o644, uid: 0, gid: 0 };
    },
    list: (path) => [...(directories.get(path) ?? [])],
    read(path, maxBytes) {
      const text = files.get(path);
      if (text !== undefined) return Buffer.from(text).subarray(0, maxBytes);
      throw Object.assign(new Error(`no such file: ${path}`), { syscall: 'open' });
    },
  };
}
