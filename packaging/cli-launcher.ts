// The package's `swarmctl`: loads the chunks that bundle-cli.ts writes, with V8's code cache.
//
// Node's own compile cache holds only a file's top level, and leaves every function to be compiled on its
// first call. The launcher is CommonJS, because the ES module loader costs a sixth of a short command.
import { readFileSync, renameSync, unlink, writeFileSync } from 'node:fs';
import { Script } from 'node:vm';
import { compileCacheDirectory } from '../swarmctl/base/cache-directory.ts';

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
const chunks = new Map<string, Exports>();
let hasSentRequest = false;
const core = load('core');
// Without this, Node.js frees its heap page by page before it exits.
process.once('beforeExit', () => process.exit());

function requireModule(id: string): unknown {
  if (id.startsWith('core:')) return core[id];
  if (id.startsWith('chunk:')) return lazily(() => load(id.slice('chunk:'.length)));
  if (id.endsWith('.node')) return require(id);
  return LAZY_BUILTINS.has(id) ? lazily(() => builtin(id)) : builtin(id);
}

function builtin(id: string): Exports {
  hasSentRequest ||= id === 'node:http' || id === 'node:https';
  return process.getBuiltinModule(id) as Exports;
}

/** Loads the module when an export is first read, which esbuild's output does at each use. */
function lazily(exports: () => Exports): object {
  return new Proxy(Object.create(null), {
    get: (_, name: string) => exports()[name],
    // For `import()`, which copies the exports.
    ownKeys: () => Object.keys(exports()),
    getOwnPropertyDescriptor: () => ({ enumerable: true, configurable: true }),
  });
}

function load(name: string): Exports {
  const module = { exports: chunks.get(name) ?? {} };
  if (!chunks.has(name)) (compile(name).runInThisContext() as Chunk)(module, requireModule);
  chunks.set(name, module.exports);
  return module.exports;
}

/** A cache file begins with its source, of which V8 would compare only the length. */
function compile(name: string): Script {
  const filename = `${__dirname}/swarmctl/${name}.js`;
  const source = readFileSync(filename);
  const code = source.toString();
  if (!cacheDirectory) return new Script(code, { filename });
  const path = `${cacheDirectory}/${name}.${process.version}-${process.arch}`;
  const cache = readCache(path);
  if (cache?.subarray(0, source.length).equals(source)) {
    const script = new Script(code, { filename, cachedData: cache.subarray(source.length) });
    // V8 has now compiled it lazily, and would reuse that: the next run writes the new cache.
    if (script.cachedDataRejected) unlink(path, () => {});
    return script;
  }
  const script = name === 'core' ? new Script(code, { filename }) : compileEagerly(code, filename);
  const save = () => writeCache(path, Buffer.concat([source, script.createCachedData()]));
  if (name === 'core') afterTypicalCommand(save);
  else save();
  return script;
}

/** Commands that call the API all run the same part of the core, and only that is worth caching. */
function afterTypicalCommand(action: () => void): void {
  process.once('exit', (code) => {
    if (code === 0 && hasSentRequest && process.uptime() < FLUSH_AGE_SECONDS) action();
  });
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

function readCache(path: string): Buffer | undefined {
  try {
    return readFileSync(path);
  } catch {
    return undefined;
  }
}

/** Atomic and synced, because V8 does not verify a checksum. */
function writeCache(path: string, data: Buffer): void {
  const temporary = `${path}.${process.pid}`;
  try {
    writeFileSync(temporary, data, { mode: 0o600, flush: true });
    renameSync(temporary, path);
  } catch {
    // A full or read-only disk only costs the next command some time.
    unlink(temporary, () => {});
  }
}
