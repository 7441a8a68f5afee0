import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import type { BuildOptions, Plugin } from 'esbuild';

/** Where an installation has its own Node.js. */
export const INTERPRETER = '/usr/lib/swarm-ts/node';

/** The daemon and its helper processes, by the names of their files. */
export const DAEMON_PROGRAMS = {
  swarmd: 'swarmd/main.ts',
  'fs-helper-main': 'worker/engine/files/helper/fs-helper-main.ts',
  'grep-main': 'worker/engine/logs/grep/grep-main.ts',
  'relay-main': 'netdriver/relay/relay-main.ts',
  // The released name stays: running holders exec it after an upgrade.
  'standby-main': 'netdriver/resolver/fallback/fallback-main.ts',
  'transfer-main': 'worker/engine/data/transfer/transfer-main.ts',
  'watchdog-main': 'worker/engine/data/snapshot/watchdog-main.ts',
};

/** Node.js reads a map only with --enable-source-maps. map-stack.ts applies them afterwards. */
export const SOURCE_MAPS = { sourcemap: 'linked', sourcesContent: false } as const;

/** The esbuild options of both programs. Identifiers are not minified, because stacks show them. */
export const SHARED = {
  ...SOURCE_MAPS,
  // The maps then name sources by their path in the repository, wherever the files are written.
  outdir: '.',
  write: false,
  bundle: true,
  platform: 'node',
  target: 'node24',
  external: ['*.node'],
  // Node keeps the text of what it runs in memory.
  minifyWhitespace: true,
  minifySyntax: true,
  lineLimit: 200,
  legalComments: 'none',
  metafile: true,
  logLevel: 'warning',
} as const satisfies BuildOptions;

/** Has both addons loaded from beside the bundle, by the expression that `load` returns for a file name. */
export function nativeBeside(load: (file: string) => string): Plugin {
  return {
    name: 'native-beside',
    setup({ onLoad }) {
      onLoad({ filter: /\/classic-level\/binding\.js$/ }, () => ({
        contents: `module.exports = ${load('./classic-level.node')};`,
      }));
      onLoad({ filter: /\/koffi\/src\/koffi\/src\/static\.js$/ }, () => ({
        contents: `export const loadStatic = () => ${load('./koffi.node')};`,
      }));
    },
  };
}

/** Atomic, because a lab may start the program meanwhile. */
export function writeOutput(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(`${path}.new`, text, { mode: text.startsWith('#!') ? 0o755 : 0o644 });
  renameSync(`${path}.new`, path);
}
