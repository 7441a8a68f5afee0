import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { cleanMappings, processMemory } from '../../../swarmd/machine/process-memory.ts';
import { eventually } from '../../support/eventually.ts';

function mapping(range: string, mode: string, path: string, { anonymous = 0, swap = 0 } = {}) {
  const header = `${range} ${mode} 00000000 fe:00 1234      ${path}`;
  return `${header}\nRss:   64 kB\nAnonymous:   ${anonymous} kB\nSwap:   ${swap} kB\n`;
}

test('only read-only mappings of the file without private pages count as clean', () => {
  const smaps = [
    mapping('1000-2000', 'r--p', '/opt/my node'),
    mapping('2000-3000', 'r-xp', '/opt/my node'),
    mapping('3000-4000', 'r--p', '/opt/my node', { anonymous: 8 }),
    mapping('4000-5000', 'r--p', '/opt/my node', { swap: 8 }),
    mapping('5000-6000', 'rw-p', '/opt/my node'),
    mapping('6000-7000', 'r-xp', '/lib/libc.so.6'),
    mapping('a000-b000', 'r--p', ''),
  ];
  assert.deepEqual(cleanMappings(smaps.join(''), '/opt/my node'), [
    { start: 0x1000n, end: 0x2000n },
    { start: 0x2000n, end: 0x3000n },
  ]);
});

test('unmapping the executable lowers the resident file pages', async () => {
  const fileKiB = () =>
    Number(/RssFile:\s+(\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))?.[1]);
  const before = fileKiB();
  await processMemory.unmapExecutable();
  assert.ok(fileKiB() < before, `${before} KiB before, ${fileKiB()} KiB after`);
});

// Fails when a new V8 renames the functions; the daemon would skip the step silently.
test('shrinking the heap starts a full collection', async () => {
  let isCollected = false;
  const registry = new FinalizationRegistry(() => {
    isCollected = true;
  });
  registry.register({}, undefined, registry);
  await processMemory.shrinkHeap();
  await eventually(async () => assert.ok(isCollected, 'not collected'));
  registry.unregister(registry);
});
