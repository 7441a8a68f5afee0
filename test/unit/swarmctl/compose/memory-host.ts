import { resolve } from 'node:path';
import { decodeText } from '../../../../common/formats/text-file.ts';
import { type LoadOptions, loadProject } from '../../../../swarmctl/compose/load/load-project.ts';
import type { LoadedProject } from '../../../../swarmctl/compose/project.ts';

export interface MemoryOptions extends LoadOptions {
  readonly env?: Record<string, string>;
  readonly cwd?: string;
}

/** Loads a project from files in memory. Their names are relative to `/app`. */
export function loadFiles(
  files: Readonly<Record<string, string | Buffer>>,
  { env = {}, cwd = '', ...options }: MemoryOptions = {},
): LoadedProject {
  const byPath = new Map(
    Object.entries(files).map(([name, text]) => [resolve('/app', name), text]),
  );
  return loadProject(options, {
    cwd: resolve('/app', cwd),
    env: { HOME: '/home/user', ...env },
    isFile: (path) => byPath.has(path),
    readText: (path, format) => {
      const content = byPath.get(path);
      if (content === undefined) throw Object.assign(new Error(path), { code: 'ENOENT' });
      return decodeText(Buffer.from(content), format);
    },
  });
}
