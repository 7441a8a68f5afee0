import assert from 'node:assert/strict';
import { test } from 'node:test';
import { processMemory } from '../../../../swarmd/machine/process-memory.ts';
import { eventually } from '../../../support/eventually.ts';

// Fails when a new V8 renames the functions; the daemon would skip the step silently.
test('shrinking the heap starts a full collection', async () => {
  let isCollected = false;
  const registry = new FinalizationRegistry(() => {
    isCollected = true;
  });
  registry.register({}, undefined, registry);
  await processMemory.shrinkHeap(() =>
    eventually(async () => assert.ok(isCollected, 'not collected')),
  );
  registry.unregister(registry);
});
