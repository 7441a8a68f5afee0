import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInThisContext } from 'node:vm';
import type { Config } from '../../../../proto/gen/swarm/objects.ts';
import { ConfigSpec } from '../../../../proto/gen/swarm/specs.ts';
import { controlBench } from '../control-fixture.ts';

setFlagsFromString('--allow-natives-syntax');
const haveSameClass: (a: unknown, b: unknown) => boolean = runInThisContext(
  '(a, b) => %HaveSameMap(a, b)',
);

// With a class for each object, every property access misses V8's inline caches.
test('created objects and their metadata share hidden classes', async () => {
  const { control } = await controlBench();
  const configs: Config[] = [];
  for (let i = 0; i < 100; i++) {
    const spec = ConfigSpec.fromPartial({ annotations: { name: `c${i}` }, data: Buffer.from('a') });
    configs.push((await control.createConfig({ spec })).config);
  }
  const [a, b] = configs.slice(-2);
  assert.deepEqual([haveSameClass(a, b), haveSameClass(a?.meta, b?.meta)], [true, true]);
});
