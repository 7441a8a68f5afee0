// The package's `swarmd`. It compiles a module when one of its exports is first read, because V8
// keeps the source and the metadata of all that it has loaded. See docs/internals/programs.md#the-daemon-at-rest.

import { compileFunction } from 'node:vm';
import { ModuleArchive } from './archive.ts';

const archive = new ModuleArchive(new URL('swarmd.modules', import.meta.url));
const exportsById = new Map<number, object>();
const unloaded = new Map<object, number>();

/** The prototype of unloaded modules' exports. A loaded module's are plain properties. */
const LOAD_ON_READ = new Proxy(
  {},
  {
    get(_, name, exports: object) {
      load(exports);
      return Reflect.get(exports, name);
    },
  },
);

function exportsOf(id: number): object {
  const known = exportsById.get(id);
  if (known) return known;
  const exports: object = Object.create(LOAD_ON_READ);
  exportsById.set(id, exports);
  unloaded.set(exports, id);
  return exports;
}

/** A module that throws stays unloaded, so the next read tries again. */
function load(exports: object): void {
  const id = unloaded.get(exports);
  if (id === undefined) throw new Error('a module reads its own exports while it loads');
  unloaded.delete(exports);
  try {
    const values = evaluate(id);
    Object.setPrototypeOf(exports, Object.prototype);
    Object.defineProperties(exports, Object.getOwnPropertyDescriptors(values));
  } catch (error) {
    unloaded.set(exports, id);
    throw error;
  }
}

function evaluate(id: number): unknown {
  const { name, source } = archive.read(id);
  const body = compileFunction(source, ['$module', '$meta', 'require'], { filename: name });
  return body(exportsOf, import.meta, require);
}

await evaluate(0);
