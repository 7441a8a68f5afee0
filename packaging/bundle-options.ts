import type { BuildOptions, Plugin } from 'esbuild';

/** Where an installation has its own Node.js. */
export const INTERPRETER = '/usr/lib/swarm-ts/node';

/** The banner of an ES module: bundled CommonJS packages call `require`, which it lacks. */
export const REQUIRE =
  "import { createRequire as _r } from 'node:module'; const require = _r(import.meta.url);";

/** The esbuild options of both programs. */
export const SHARED = {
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
