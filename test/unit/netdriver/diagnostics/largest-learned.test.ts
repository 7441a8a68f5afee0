import assert from 'node:assert/strict';
import { test } from 'node:test';
import { discoverPathMtu } from '../../../../netdriver/diagnostics/attempts.ts';

test('packets that only teach the kernels a smaller size are no narrow way', async () => {
  let lessons = 2;
  assert.equal(await discoverPathMtu(async (bytes) => bytes <= 1350 || lessons-- <= 0, 1450), 1450);
  assert.ok((await discoverPathMtu(async (bytes) => bytes <= 1350, 1450)) <= 1350);
});
