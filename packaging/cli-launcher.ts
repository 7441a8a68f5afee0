// The package's `swarmctl`: loads the chunks that bundle-cli.ts writes, with V8's code cache.
//
// Node's own compile cache holds only a file's top level, and leaves every function to be compiled on its
// first call. The launcher is CommonJS, because the ES module loader costs a sixth of a short command.
import { readFileSync } from 'node:fs';
import { Script } from 'node:vm';
import { compileCacheDirectory } from '../swarmctl/base/cache-directory.ts';
import { type CachedChunk, cachePath, readCache, removeCache, writeCache } from './code-cache.ts';

declare const ENTRY_CHUNK: string;

type Exports = Readonly<Record<string, unknown>>;
type Chunk = (module: { exports: Exports }, require: (id: string) => unknown) => void;

/** Take up to 5 ms each to load. Chunks import them for paths that most runs do not take. */
const LAZY_BUILTINS = new Set([
  'node:child_process',
  'node:crypto',
  'node:fs/promises',
  'node:http',
  'node:os',
  'node:readline/promises',
  'node:stream/consumers',
  'node:stream/promises',
  'node:timers/promises',
  'node:zlib',
]);

/** V8 discards the bytecode of functions that have not run for a while. */
const FLUSH_AGE_SECONDS = 10;

const cacheDirectory = compileCacheDirectory(process.env);
const modules = new Map<string, { exports: Exports }>();
/** Compiles the chunks of the `import()` that is running. */
let compile: ((name: string) => Script) | undefined;
let hasSentRequest = false;

// Without this, Node.js frees its heap page by page before it exits.
process.once('beforeExit', () => process.exit());
runEntry(ENTRY_CHUNK);

function requireModule(id: string): unknown {
  if (id.endsWith('.node')) return require(id);
  if (!id.startsWith('./')) return builtin(id);
  const name = id.slice('./'.length);
  return modules.get(name)?.exports ?? (compile ? run(name, compile) : runEntry(name));
}

function builtin(id: string): unknown {
  const load = () => {
    hasSentRequest ||= id === 'node:http' || id === 'node:https';
    return process.getBuiltinModule(id) as Exports;
  };
  if (!LAZY_BUILTINS.has(id)) return load();
  // esbuild's output reads an export at each use, and copies them all for `import()`.
  return new Proxy(Object.create(null), {
    get: (_, name: string) => load()[name],
    ownKeys: () => Object.keys(load()),
    getOwnPropertyDescriptor: () => ({ enumerable: true, configurable: true }),
  });
}

function run(name: string, scriptOf: (name: string) => Script): Exports {
  const module = { exports: {} };
  modules.set(name, module);
  try {
    (scriptOf(name).runInThisContext() as Chunk)(module, requireModule);
    return module.exports;
  } catch (error) {
    modules.delete(name);
    throw error;
  }
}

/** Runs the target of an `import()` and its imports, which share one cache file. */
function runEntry(entry: string): Exports {
  const path = cacheDirectory && cachePath(cacheDirectory, entry);
  const cache = (path && readCache(path)) || new Map<string, CachedChunk>();
  const isCore = entry === ENTRY_CHUNK;
  const added = new Map<string, { source: Buffer; script: Script }>();
  let isRejected = false;
  compile = (name) => {
    const filename = `${__dirname}/swarmctl/${name}`;
    const { source = readChunk(filename), bytecode } = cache.get(name) ?? {};
    const script =
      path && !bytecode && !isCore
        ? compileEagerly(source.toString(), filename)
        : new Script(source.toString(), { filename, cachedData: bytecode });
    if (!bytecode) added.set(name, { source, script });
    isRejected ||= script.cachedDataRejected === true;
    return script;
  };
  try {
    return run(entry, compile);
  } finally {
    compile = undefined;
    const save = (file: string) => {
      for (const [name, { source, script }] of added)
        cache.set(name, { source, bytecode: script.createCachedData() });
      if (added.size > 0) writeCache(file, cache);
    };
    // V8 has compiled a rejected chunk lazily, and would reuse that: the next run writes the new cache.
    if (path && isRejected) removeCache(path);
    else if (path && isCore) afterTypicalCommand(() => save(path));
    else if (path) save(path);
  }
}

/** Commands that call the API all run the same part of the core, and only that is worth caching. */
function afterTypicalCommand(action: () => void): void {
  process.once('exit', (code) => {
    if (code === 0 && hasSentRequest && process.uptime() < FLUSH_AGE_SECONDS) action();
  });
}

function readChunk(filename: string): Buffer {
  try {
    return readFileSync(filename);
  } catch (cause) {
    throw new Error(
      `cannot read ${filename}. If swarmctl was just upgraded, run the command again; otherwise reinstall it.`,
      { cause },
    );
  }
}

/** Compiles every function, so that the cache does not depend on which command wrote it. */
function compileEagerly(code: string, filename: string): Script {
  const v8 = process.getBuiltinModule('node:v8');
  v8.setFlagsFromString('--no-lazy');
  try {
    return new Script(code, { filename });
  } finally {
    v8.setFlagsFromString('--lazy');
  }
}
