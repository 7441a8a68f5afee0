import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { builtinsByRequire } from './builtins-by-require.ts';
import { bundleCli } from './bundle-cli.ts';
import { INTERPRETER, nativeBeside, SHARED } from './bundle-options.ts';
import { bundleDashboard } from './dashboard.ts';
import { packagesIn } from './licenses.ts';

/** Packages written before modules were call `require`, which modules lack. */
const REQUIRE =
  "import { createRequire as _r } from 'node:module'; const require = _r(import.meta.url);";

/** fastify requires these only for JSON schemas and `inject`, which the daemon does not use. */
export const UNUSED = [
  '@fastify/ajv-compiler',
  '@fastify/fast-json-stringify-compiler',
  'light-my-request',
];

const MODULE = { ...SHARED, format: 'esm', minifySyntax: true, banner: { js: REQUIRE } } as const;

/**
 * Writes both programs with all that they import to `folder`. Names stay as they are, so that a stack in a
 * log can be read without a source map, which would cost memory and time. Resolves with the npm packages
 * that are in it.
 *
 * Parts of the daemon are loaded when they are needed.
 */
export async function bundle(root: string, folder: string): Promise<string[]> {
  const builds = [
    await build({
      ...MODULE,
      absWorkingDir: root,
      entryPoints: {
        swarmd: 'swarmd/main.ts',
        'fs-helper-main': 'worker/engine/fs-helper/fs-helper-main.ts',
        'grep-main': 'worker/engine/logs/grep/grep-main.ts',
        'standby-main': 'netdriver/resolver/standby/standby-main.ts',
        'transfer-main': 'worker/engine/data/transfer/transfer-main.ts',
        'watchdog-main': 'worker/engine/data/snapshot/watchdog-main.ts',
      },
      outdir: folder,
      outExtension: { '.js': '.mjs' },
      chunkNames: '[name]-[hash]',
      splitting: true,
      external: ['*.node', ...UNUSED],
      plugins: [nativeBeside, builtinsByRequire],
    }),
  ];
  const path = join(folder, 'swarmd.mjs');
  writeFileSync(path, readFileSync(path, 'utf8').replace(/^#!.*/, `#!${INTERPRETER}`));
  const inputs = [
    ...builds.flatMap(({ metafile }) => Object.keys(metafile.inputs)),
    ...(await bundleCli(root, folder)),
  ];
  const packages = [...packagesIn(root, inputs), ...(await bundleDashboard(root, folder))];
  return [...new Set(packages)].sort();
}
