import { basename, join } from 'node:path';
import { build, type Metafile } from 'esbuild';
import { builtinsByRequire } from './builtins-by-require.ts';
import {
  DAEMON_PROGRAMS,
  INTERPRETER,
  nativeBeside,
  SHARED,
  writeOutput,
} from './bundle-options.ts';

/** fastify requires these only for JSON schemas and `inject`, which the daemon does not use. */
export const UNUSED = [
  '@fastify/ajv-compiler',
  '@fastify/fast-json-stringify-compiler',
  'light-my-request',
];

/** Bundled CommonJS packages call `require`, which an ES module lacks. */
const REQUIRE =
  "import { createRequire as _r } from 'node:module'; const require = _r(import.meta.url);";

/**
 * Writes the daemon and its helpers to `directory`, each as one file, so that a running process never
 * reads code of another release. Resolves with esbuild's record of the build.
 */
export async function bundleDaemon(root: string, directory: string): Promise<Metafile> {
  const loader = JSON.stringify(join(root, 'packaging/load-addon.ts'));
  const { metafile, outputFiles } = await build({
    ...SHARED,
    absWorkingDir: root,
    entryPoints: DAEMON_PROGRAMS,
    outExtension: { '.js': '.mjs' },
    format: 'esm',
    banner: { js: REQUIRE },
    external: UNUSED,
    plugins: [nativeBeside((file) => `require(${loader}).loadAddon('${file}')`), builtinsByRequire],
  });
  for (const { path, text } of outputFiles)
    writeOutput(join(directory, basename(path)), text.replace(/^#!.*/, `#!${INTERPRETER}`));
  return metafile;
}
