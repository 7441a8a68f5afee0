// Most of a short command's time goes into loading code. esbuild therefore splits `swarmctl` at its
// `import()` calls, and converts the chunks to CommonJS, for which cli-launcher.ts can cache all bytecode.

import { readdirSync, rmSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { build, type Plugin, transform } from 'esbuild';
import { INTERPRETER, nativeBeside, SHARED, writeOutput } from './bundle-options.ts';

const ENTRY = './swarmctl/run.ts';
/** With their imports, the modules that nearly every command needs. */
const CORE = [
  'swarmctl/program.ts',
  'swarmctl/options/parse.ts',
  'swarmctl/output/human.ts',
  'swarmctl/output/inspect.ts',
];

/** What differs between the server package's `swarmctl` and the client package's. */
interface Variant {
  readonly interpreter: string;
  readonly target: string;
  readonly nativeCode: Plugin;
  readonly define: Readonly<Record<string, string>>;
}

const SERVER: Variant = {
  interpreter: INTERPRETER,
  target: SHARED.target,
  nativeCode: nativeBeside((file) => `require('${file}')`),
  define: {},
};

/** Writes `swarmctl` to `directory`. Resolves with the paths of its sources. */
export async function bundleCli(
  root: string,
  directory: string,
  variant = SERVER,
): Promise<string[]> {
  const options = { ...SHARED, target: variant.target, absWorkingDir: root };
  const { metafile, outputFiles } = await build({
    ...options,
    entryPoints: [ENTRY],
    format: 'esm',
    splitting: true,
    // The hash covers all that a chunk imports, so a name identifies its code cache.
    entryNames: 'main-[hash]',
    sourcemap: 'inline',
    // CommonJS lacks these. koffi needs them only to search for its native code, which `nativeBeside` provides.
    define: {
      'import.meta.url': 'process.execPath',
      'import.meta.dirname': 'undefined',
      ...variant.define,
    },
    plugins: [variant.nativeCode, coreInOneChunk(root)],
  });
  const chunks = join(directory, 'swarmctl');
  await Promise.all(
    outputFiles.map(({ path, text }) => writeChunk(join(chunks, basename(path)), text, variant)),
  );
  const { outputs, inputs } = metafile;
  const entry = Object.keys(outputs).find((name) => name.startsWith('main-'));
  // Without `--`, Node.js reads the command's --env-file and applies its NODE_OPTIONS.
  const shebang = `#!${variant.interpreter} --`;
  const launcher = await build({
    ...options,
    entryPoints: { swarmctl: 'packaging/cli-launcher.ts' },
    outExtension: { '.js': '.cjs' },
    format: 'cjs',
    define: { ENTRY_CHUNK: JSON.stringify(entry) },
    banner: { js: shebang },
  });
  for (const { path, text } of launcher.outputFiles)
    writeOutput(join(directory, basename(path)), text);
  // Earlier packages installed the program at this path.
  if (variant === SERVER)
    writeOutput(join(directory, 'swarmctl.mjs'), `${shebang}\nimport './swarmctl.cjs';\n`);
  for (const name of readdirSync(chunks)) {
    if (!(name.replace(/\.map$/, '') in outputs)) rmSync(join(chunks, name));
  }
  return Object.keys(inputs);
}

/**
 * esbuild makes a chunk for each set of entry points that share a module, and each chunk takes time to
 * load. Modules that all entry points import end up in the same one.
 */
function coreInOneChunk(root: string): Plugin {
  const imports = CORE.map((path) => `import ${JSON.stringify(join(root, path))};`).join('');
  return {
    name: 'core-in-one-chunk',
    setup({ onLoad, onResolve }) {
      onResolve({ filter: /^\..*\.ts$/ }, ({ kind, path, resolveDir }) => {
        if (kind !== 'dynamic-import' && kind !== 'entry-point') return undefined;
        return { path: resolve(resolveDir, path), suffix: '?entry' };
      });
      onLoad({ filter: /\.ts$/ }, ({ path, suffix }) => {
        if (!suffix) return undefined;
        return { contents: `${imports} export * from ${JSON.stringify(path)};`, resolveDir: root };
      });
    },
  };
}

/** A chunk is a function expression, which the launcher calls. */
async function writeChunk(path: string, module: string, { target }: Variant): Promise<void> {
  const { minifyWhitespace, lineLimit, sourcesContent } = SHARED;
  const { code, map } = await transform(module, {
    ...{ target, minifyWhitespace, lineLimit, sourcesContent },
    format: 'cjs',
    supported: { 'dynamic-import': false },
    sourcemap: 'external',
    banner: '(function (module, require) {',
    footer: '})',
  });
  writeOutput(path, code);
  writeOutput(`${path}.map`, map);
}
