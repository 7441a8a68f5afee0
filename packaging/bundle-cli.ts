// Most of a short command's time goes into loading code, so the package has `swarmctl` in chunks: a core with
// what every command needs, and a chunk for each module that the core imports on demand or that `LAZY` lists.

import { chmodSync, writeFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { type BuildOptions, build, type Metafile, type OnResolveArgs, type Plugin } from 'esbuild';
import { INTERPRETER, nativeBeside, SHARED } from './bundle-options.ts';

const ENTRY = 'swarmctl/run.ts';

/** Short commands import these and seldom call them. Each is loaded when an export is first read. */
const LAZY = [
  './common/formats/json/syntax.ts',
  './common/formats/go-template/index.ts',
  './common/stacks/plan-keys.ts',
  './common/edge/routes/label.ts',
  './swarmctl/compose/load/load-project.ts',
  './swarmctl/cli/help/mistakes.ts',
  './swarmctl/cli/help/overview.ts',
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
  nativeCode: nativeBeside,
  define: {},
};

/** A chunk is a function expression, which cli-launcher.ts calls. */
const CHUNK = {
  ...SHARED,
  format: 'cjs',
  // Also folds constants such as `4 * 1024`, without which esbuild keeps unused tables of limits.
  minify: true,
  external: ['*.node'],
  // CommonJS lacks these. koffi needs them only to search for its native code, which `nativeBeside` provides.
  define: { 'import.meta.url': 'process.execPath', 'import.meta.dirname': 'undefined' },
  supported: { 'dynamic-import': false },
  banner: { js: '(function (module, require) {' },
  footer: { js: '})' },
} as const satisfies BuildOptions;

/** Our modules have no side effects, so one whose exports are unused need not bring its imports. */
const dropUnusedModules: Plugin = {
  name: 'drop-unused-modules',
  setup({ onResolve }) {
    onResolve({ filter: /^\..*\.ts$/ }, ({ path, resolveDir }) => ({
      path: resolve(resolveDir, path),
      sideEffects: false,
    }));
  },
};

/** Writes `swarmctl` to `directory`. Resolves with the paths of its sources. */
export async function bundleCli(
  root: string,
  directory: string,
  variant = SERVER,
): Promise<string[]> {
  const options = {
    ...CHUNK,
    target: variant.target,
    define: { ...CHUNK.define, ...variant.define },
    absWorkingDir: root,
    outdir: join(directory, 'swarmctl'),
  };
  const entryPoints = Object.fromEntries(LAZY.map((id) => [chunkName(id), id]));
  const corePlugins = [splitDynamicImports(root, entryPoints), splitLazyModules(root)];
  const trial = await build({
    ...options,
    entryPoints: [ENTRY],
    plugins: corePlugins,
    write: false,
  });
  const shared = new Set<string>();
  const chunks = await build({
    ...options,
    entryPoints,
    plugins: [
      variant.nativeCode,
      splitLazyModules(root),
      importFromCore(root, trial.metafile, shared),
      dropUnusedModules,
    ],
  });
  await build({
    ...options,
    stdin: { contents: await coreEntry(root, [...shared].sort()), resolveDir: root },
    entryNames: 'core',
    plugins: corePlugins,
  });
  await writeLaunchers(root, directory, variant);
  return [trial, chunks].flatMap(({ metafile }) => Object.keys(metafile.inputs));
}

/** A package's name, or a source's path as `./swarmctl/client/client.ts`. */
function moduleId(root: string, { path, resolveDir }: OnResolveArgs): string {
  return path.startsWith('.') ? `./${relative(root, resolve(resolveDir, path))}` : path;
}

function chunkName(id: string): string {
  return id.replace(/^\.\/(swarmctl\/)?|\.ts$/g, '').replaceAll('/', '.');
}

/** Leaves the sources that are imported dynamically out, and adds them to `entryPoints`. */
function splitDynamicImports(root: string, entryPoints: Record<string, string>): Plugin {
  return {
    name: 'split-dynamic-imports',
    setup({ onResolve }) {
      onResolve({ filter: /^\./ }, (args) => {
        if (args.kind !== 'dynamic-import') return undefined;
        const id = moduleId(root, args);
        entryPoints[chunkName(id)] = id;
        return { path: `chunk:${chunkName(id)}`, external: true };
      });
    },
  };
}

function splitLazyModules(root: string): Plugin {
  return {
    name: 'split-lazy-modules',
    setup({ onResolve }) {
      onResolve({ filter: /^\./ }, (args) => {
        const id = moduleId(root, args);
        if (args.kind === 'entry-point' || !LAZY.includes(id)) return undefined;
        return { path: `chunk:${chunkName(id)}`, external: true, sideEffects: false };
      });
    },
  };
}

/** Chunks must not copy the core's modules, or `instanceof` would fail. Adds those they use to `shared`. */
function importFromCore(root: string, core: Metafile, shared: Set<string>): Plugin {
  const ids = new Set(
    Object.keys(core.inputs).map((path) => /node_modules\/([^/]+)/.exec(path)?.[1] ?? `./${path}`),
  );
  return {
    name: 'import-from-core',
    setup({ onResolve }) {
      onResolve({ filter: /./ }, (args) => {
        const id = moduleId(root, args);
        if (args.kind === 'entry-point' || !ids.has(id)) return undefined;
        shared.add(id);
        return { path: `core:${id}`, external: true };
      });
    },
  };
}

/** Exports plain objects, since `export * as` would define a getter for each name at every start. */
async function coreEntry(root: string, shared: readonly string[]): Promise<string> {
  const lines: string[] = [];
  for (const [i, id] of shared.entries()) {
    const fields = (await exportsOf(root, id)).map((name) => `${name}: module${i}.${name}`);
    lines.push(`import * as module${i} from '${id}';`);
    lines.push(`const shared${i} = { ${fields.join()} };`);
    lines.push(`export { shared${i} as 'core:${id}' };`);
  }
  return [...lines, `import './${ENTRY}';`].join('\n');
}

async function exportsOf(root: string, id: string): Promise<string[]> {
  const options = { absWorkingDir: root, format: 'esm', write: false } as const;
  const plugins = [splitDynamicImports(root, {})];
  const { metafile } = await build({ ...SHARED, ...options, entryPoints: [id], plugins });
  return Object.values(metafile.outputs).flatMap(({ exports }) => exports);
}

async function writeLaunchers(root: string, directory: string, variant: Variant): Promise<void> {
  // Without `--`, Node.js reads the command's --env-file and applies its NODE_OPTIONS.
  const shebang = `#!${variant.interpreter} --`;
  await build({
    ...SHARED,
    target: variant.target,
    absWorkingDir: root,
    entryPoints: ['packaging/cli-launcher.ts'],
    outfile: join(directory, 'swarmctl.cjs'),
    format: 'cjs',
    banner: { js: shebang },
  });
  chmodSync(join(directory, 'swarmctl.cjs'), 0o755);
  if (variant !== SERVER) return;
  // Earlier packages installed the program at this path.
  writeFileSync(join(directory, 'swarmctl.mjs'), `${shebang}\nimport './swarmctl.cjs';\n`, {
    mode: 0o755,
  });
}
