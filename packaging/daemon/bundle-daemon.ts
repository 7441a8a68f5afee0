import { chmodSync, renameSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { extname, join } from 'node:path';
import { build, type Plugin } from 'esbuild';
import { builtinsByRequire } from '../builtins-by-require.ts';
import { INTERPRETER, nativeBeside, REQUIRE, SHARED } from '../bundle-options.ts';
import { encodeArchive } from './archive.ts';
import { link } from './link.ts';
import { splitBundle } from './split.ts';

/** fastify requires these only for JSON schemas and `inject`, which the daemon does not use. */
export const UNUSED = [
  '@fastify/ajv-compiler',
  '@fastify/fast-json-stringify-compiler',
  'light-my-request',
];

/** Writes the launcher and the module archive to `directory`. Resolves with the paths of the sources. */
export async function bundleDaemon(
  root: string,
  directory: string,
  entry = 'swarmd/main.ts',
): Promise<string[]> {
  const { outputFiles, metafile } = await build({
    ...SHARED,
    absWorkingDir: root,
    entryPoints: [entry],
    format: 'esm',
    write: false,
    minifySyntax: true,
    // Keeps the comments that name the files.
    minifyWhitespace: false,
    lineLimit: 0,
    define: { 'import.meta': '$meta' },
    supported: { 'dynamic-import': false },
    external: ['*.node', ...UNUSED],
    plugins: [nativeBeside, builtinsByRequire, staticImports],
  });
  const units = splitBundle(outputFiles.map(({ text }) => text).join(''), metafile);
  const modules = await link(units, entry.replace(/\.ts$/, '.js'));
  await writeLauncher(directory);
  // Daemons of a lab may have the previous archive open.
  const archive = join(directory, 'swarmd.modules');
  writeFileSync(`${archive}.new`, encodeArchive(modules));
  renameSync(`${archive}.new`, archive);
  return Object.keys(metafile.inputs);
}

/** Every import is lazy here. For `import()`, esbuild would add wrappers that load all dependencies. */
const staticImports: Plugin = {
  name: 'static-imports',
  setup({ onLoad }) {
    onLoad({ filter: /\.ts$/, namespace: 'file' }, async ({ path }) => {
      const imports: string[] = [];
      const source = await readFile(path, 'utf8');
      const code = source.replace(/(?<!typeof )\bimport\(('\.[^']+')\)/g, (_, specifier) => {
        const name = `lazy${imports.length}`;
        imports.push(`import * as ${name} from ${specifier};`);
        return `(async () => ${name})()`;
      });
      return { contents: [code, ...imports].join('\n'), loader: 'ts' };
    });
  },
};

async function writeLauncher(directory: string): Promise<void> {
  await build({
    ...SHARED,
    entryPoints: [join(import.meta.dirname, `launcher${extname(import.meta.url)}`)],
    outfile: join(directory, 'swarmd.mjs'),
    format: 'esm',
    banner: { js: `#!${INTERPRETER}\n${REQUIRE}` },
    plugins: [builtinsByRequire],
  });
  chmodSync(join(directory, 'swarmd.mjs'), 0o755);
}
