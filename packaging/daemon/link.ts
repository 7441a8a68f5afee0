// Turns units into the modules that launcher.ts loads: a use of another unit's top-level name
// becomes a read of that module's exports.

import { transform } from 'esbuild';
import { SHARED } from '../bundle-options.ts';
import type { ArchivedModule } from './archive.ts';
import type { Unit } from './split.ts';

/** The modules in the order of their IDs. The first is `entry`. */
export function link(units: readonly Unit[], entry: string): Promise<ArchivedModule[]> {
  const ordered = units.toSorted((a, b) => Number(b.name === entry) - Number(a.name === entry));
  const owners = new Map(
    ordered.flatMap(({ declared }, id) => [...declared].map((name) => [name, id] as const)),
  );
  const importsOf = (unit: Unit) =>
    [...unit.mentioned].flatMap((name) => {
      const id = owners.get(name);
      return id === undefined || unit.declared.has(name) ? [] : [[name, id] as const];
    });
  const imported = new Set(ordered.flatMap(importsOf).map(([name]) => name));
  const exportsOf = (unit: Unit) => [...unit.declared].filter((name) => imported.has(name));
  // No read would ever load a module that is imported only for its effects, such as a polyfill.
  const eager = ordered.flatMap((unit, id) =>
    id > 0 && unit.hasEffects && exportsOf(unit).length === 0 ? [id] : [],
  );
  return Promise.all(
    ordered.map(async (unit, id) => {
      const body = id === 0 ? entryBody(unit, eager) : moduleBody(unit, exportsOf(unit));
      return { name: unit.name, source: await withImports(body, importsOf(unit)) };
    }),
  );
}

/** Only the entry may `await` at its top level. */
function entryBody({ statements }: Unit, eager: readonly number[]): string {
  const loads = eager.map((id) => `$module(${id}).load;`);
  return `return (async () => {${[...loads, ...statements].join('\n')}})();`;
}

function moduleBody(unit: Unit, exported: readonly string[]): string {
  const properties = exported.map((name) =>
    unit.reassigned.has(name) ? `get ${name}() { return ${name}; }` : name,
  );
  return `${unit.statements.join('\n')}\nreturn { ${properties.join()} };`;
}

async function withImports(
  body: string,
  imports: readonly (readonly [name: string, id: number])[],
): Promise<string> {
  const { target, minifyWhitespace, lineLimit, legalComments } = SHARED;
  const { code } = await transform(body, {
    ...{ target, minifyWhitespace, lineLimit, legalComments },
    minifySyntax: true,
    // `define` respects scopes, so it leaves a local variable of the same name alone.
    define: Object.fromEntries(imports.map(([name, id]) => [name, `$m${id}.${name}`])),
  });
  // Unlike `const`, `var` needs no check for initialization on each use.
  const ids = new Set(imports.map(([, id]) => id));
  const bindings = [...ids].map((id) => `$m${id}=$module(${id})`).join();
  return `'use strict';${bindings && `var ${bindings};`}${code}`;
}
