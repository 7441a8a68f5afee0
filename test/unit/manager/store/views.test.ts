import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Overlay } from '../../../../manager/store/overlay.ts';
import { newTables } from '../../../../manager/store/table.ts';
import { ProposedView } from '../../../../manager/store/views.ts';
import { memoryInUse } from '../../../support/memory.ts';

test('the writes that follow a count retain no memory', () => {
  const overlay = new Overlay();
  const view = new ProposedView(newTables(), overlay);
  const [writer, writes] = [{}, 200_000];
  view.count('service');
  const before = memoryInUse();
  for (let i = 0; i < writes; i++) {
    overlay.set('service', 'web', { object: undefined, writer });
    overlay.release('service', 'web', writer);
  }
  const bytesPerWrite = (memoryInUse() - before) / writes;
  assert.ok(bytesPerWrite < 20, `${bytesPerWrite} bytes`);
  assert.equal(view.count('service'), 0);
});
