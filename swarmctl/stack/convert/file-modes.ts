/** Compose bind-mounts the `file` of a secret or config, so a container sees that file's mode. */

import { posix } from 'node:path';
import type { ServiceScope } from './scope.ts';

const READABLE = 0o444;
const EXECUTABLE = 0o555;

interface Reference {
  readonly kind: 'secrets' | 'configs';
  readonly index: number;
  readonly source: string;
  readonly target: string;
}

/** The mode of a reference that sets none. Every user may read it, as with `docker stack deploy`. */
export function defaultMode(
  scope: ServiceScope,
  { kind, index, source, target }: Reference,
): number {
  const { project, files, [kind]: loaded } = scope.stack;
  const { file, name = '' } = project[kind]?.[source] ?? {};
  const data = loaded.get(name)?.Data;
  if (!file || !data) return READABLE;
  const { mode = READABLE } = files.stat(file) ?? {};
  if (!(mode & 0o077) && atob(data).includes('PRIVATE KEY'))
    scope.report
      .at(kind, index)
      .warn(
        'this private key gets the mode 0444, which ssh and PostgreSQL refuse: set `mode` and `uid`',
      );
  // On Windows, every file looks executable.
  if (!(mode & 0o100 && atob(data).startsWith('#!'))) return READABLE;
  if (kind === 'configs') return scriptMode(scope, target);
  scope.report.at(kind, index).warn('a secret cannot be executed: make this script a config');
  return READABLE;
}

/** Releases up to 0.4.0 dropped the executable bit, and an unchanged file must restart nothing. */
function scriptMode({ stack, name, deployed }: ServiceScope, target: string): number {
  const wasDropped = deployed?.TaskTemplate.ContainerSpec?.Configs?.some(
    ({ File }) =>
      File?.Mode === READABLE && posix.resolve('/', File.Name) === posix.resolve('/', target),
  );
  if (!wasDropped || stack.replaced?.has(name)) return EXECUTABLE;
  stack.deferred.add(name);
  return READABLE;
}
