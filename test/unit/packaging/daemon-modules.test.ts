import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { bundleDaemon } from '../../../packaging/daemon/bundle-daemon.ts';
import { tempDir } from '../../support/cleanup.ts';

/** Bundles `main.ts` of these sources as the daemon is bundled, runs it, and returns its lines. */
async function outputOf(t: TestContext, sources: Record<string, string>): Promise<string[]> {
  const root = await tempDir(t);
  for (const [path, source] of Object.entries(sources)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), source);
  }
  await bundleDaemon(root, root, 'main.ts');
  const output = execFileSync(process.execPath, ['swarmd.mjs'], { cwd: root, encoding: 'utf8' });
  return output.trimEnd().split('\n');
}

const announcing = (name: string) =>
  `console.log('loading ${name}'); export function ${name}() { return '${name}'; }`;

test('a module loads once, on first use, also through an index or `import()`', async (t) => {
  const output = await outputOf(t, {
    'main.ts': `
      import { a, b } from './index.ts';
      console.log('start');
      console.log(a(), a());
      if (process.argv[2]) b();
      console.log((await import('./c.ts')).c());`,
    'index.ts': `export { a } from './a.ts'; export * from './b.ts';`,
    'a.ts': announcing('a'),
    'b.ts': announcing('b'),
    'c.ts': `import { b } from './b.ts'; export const c = () => 'c'; export const d = () => b();`,
  });
  assert.deepEqual(output, ['start', 'loading a', 'a a', 'c']);
});

test('a module without exports runs at the start', async (t) => {
  const output = await outputOf(t, {
    'main.ts': `import './polyfill.ts'; console.log('start');`,
    'polyfill.ts': `console.log('polyfill');`,
  });
  assert.deepEqual(output, ['polyfill', 'start']);
});

test('imports keep their meaning: live bindings, shorthands, subclasses, local names', async (t) => {
  const output = await outputOf(t, {
    'main.ts': `
      import { Base, count, first, increment } from './lib.ts';
      class Derived extends Base {}
      increment();
      console.log(JSON.stringify({ count, first }), new Derived() instanceof Base);
      console.log(((count) => count)('local'), 'größe');`,
    'lib.ts': `
      export let count = 0;
      export const { first } = JSON.parse('{"first":7}');
      export const increment = () => count++;
      export class Base {}`,
  });
  assert.deepEqual(output, ['{"count":1,"first":7} true', 'local größe']);
});

test('a module still loads after an upgrade has removed the archive', async (t) => {
  const output = await outputOf(t, {
    'main.ts': `
      import { rmSync } from 'node:fs';
      import { late } from './late.ts';
      rmSync(new URL('swarmd.modules', import.meta.url));
      console.log('removed');
      console.log(late());`,
    'late.ts': announcing('late'),
  });
  assert.deepEqual(output, ['removed', 'loading late', 'late']);
});

test('an archive that was overwritten in place is refused, not run', async (t) => {
  const [message] = await outputOf(t, {
    'main.ts': `
      import { readFileSync, writeFileSync } from 'node:fs';
      import { late } from './late.ts';
      const archive = new URL('swarmd.modules', import.meta.url);
      writeFileSync(archive, readFileSync(archive, 'latin1').replaceAll('loading ', 'LOADING '), 'latin1');
      try { late(); } catch (error) { console.log(error.message); }`,
    'late.ts': announcing('late'),
  });
  assert.match(message ?? '', /swarmd\.modules was overwritten or is damaged/);
});

test('a failed load is retried, and its stack names the function and the file', async (t) => {
  const [frame, retried] = await outputOf(t, {
    'main.ts': `
      import { value } from './lib/flaky.ts';
      try { console.log(value); } catch (error) { console.log(error.stack.split('\\n')[1]); }
      process.env.VALUE = 'set';
      console.log(value);`,
    'lib/flaky.ts': `
      function readValue() { if (!process.env.VALUE) throw new Error(); return process.env.VALUE; }
      export const value = readValue();`,
  });
  assert.match(frame ?? '', /at readValue \(lib\/flaky\.js:/);
  assert.equal(retried, 'set');
});
