import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type BuildOptions, build, type Plugin } from 'esbuild';
import { bundleDashboard } from './dashboard.ts';
import { packagesIn } from './licenses.ts';

/** Where an installation has its own Node.js. */
const INTERPRETER = '/usr/lib/swarm-ts/node';

/** Packages written before modules were call `require`, which modules lack. */
const REQUIRE =
  "import { createRequire as _r } from 'node:module'; const require = _r(import.meta.url);";

/**
 * Native code cannot be bundled. Both packages look for theirs in folders that the bundle does not have; here
 * it lies beside the bundle.
 */
export const nativeBeside: Plugin = {
  name: 'native-beside',
  setup({ onLoad }) {
    onLoad({ filter: /\/classic-level\/binding\.js$/ }, () => ({
      contents: `module.exports = require('./classic-level.node');`,
    }));
    onLoad({ filter: /\/koffi\/src\/koffi\/src\/static\.js$/ }, () => ({
      contents: `export const loadStatic = () => require('./koffi.node');`,
    }));
  },
};

/** The launcher of `swarmctl` loads the rest of it as one CommonJS module: see `bundle`. */
const COMMAND_LINE = 'swarmctl.cjs';
const commandLineBeside: Plugin = {
  name: 'command-line-beside',
  setup({ onLoad }) {
    onLoad({ filter: /\/swarmctl\/run\.ts$/ }, () => ({
      contents: `require('./${COMMAND_LINE}');`,
    }));
  },
};

const SHARED = {
  bundle: true,
  platform: 'node',
  target: 'node24',
  // Node keeps the text of what it runs in memory.
  minifyWhitespace: true,
  lineLimit: 200,
  legalComments: 'none',
  metafile: true,
  logLevel: 'warning',
} as const satisfies BuildOptions;
const MODULE = { ...SHARED, format: 'esm', banner: { js: REQUIRE } } as const;

/**
 * Writes both programs with all that they import to `folder`. Names stay as they are, so that a stack in a
 * log can be read without a source map, which would cost memory and time. Resolves with the npm packages
 * that are in it.
 *
 * Parts of the daemon are loaded when they are needed. A command is over before that would pay: one file
 * that Node need not resolve imports for takes half of the time.
 */
export async function bundle(root: string, folder: string): Promise<string[]> {
  const builds = [
    await build({
      ...MODULE,
      absWorkingDir: root,
      entryPoints: {
        swarmd: 'swarmd/main.ts',
        'fs-helper-main': 'worker/engine/fs-helper/fs-helper-main.ts',
        'transfer-main': 'worker/engine/transfer/transfer-main.ts',
      },
      outdir: folder,
      outExtension: { '.js': '.mjs' },
      chunkNames: '[name]-[hash]',
      splitting: true,
      external: ['*.node'],
      plugins: [nativeBeside],
    }),
    await build({
      ...MODULE,
      absWorkingDir: root,
      entryPoints: ['swarmctl/main.ts'],
      outfile: join(folder, 'swarmctl.mjs'),
      external: [`./${COMMAND_LINE}`],
      plugins: [commandLineBeside],
    }),
    await build({
      ...SHARED,
      absWorkingDir: root,
      entryPoints: ['swarmctl/run.ts'],
      outfile: join(folder, COMMAND_LINE),
      format: 'cjs',
    }),
  ];
  for (const program of ['swarmd', 'swarmctl']) {
    const path = join(folder, `${program}.mjs`);
    writeFileSync(path, readFileSync(path, 'utf8').replace(/^#!.*/, `#!${INTERPRETER}`));
  }
  const inputs = builds.flatMap(({ metafile }) => Object.keys(metafile.inputs));
  const packages = [...packagesIn(root, inputs), ...(await bundleDashboard(root, folder))];
  return [...new Set(packages)].sort();
}
