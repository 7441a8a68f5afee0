import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Listeners } from '../../../../common/async/listeners.ts';

describe('Listeners', () => {
  it('skips listeners that are added or removed during an event', () => {
    const listeners = new Listeners<[number]>();
    const seen: string[] = [];
    listeners.add(() => {
      remove();
      listeners.add((event) => seen.push(`added ${event}`));
    });
    const remove = listeners.add((event) => seen.push(`removed ${event}`));
    listeners.emit(1);
    listeners.emit(2);
    assert.deepEqual(seen, ['added 2']);
  });

  it('isolates a failing listener only with an error handler', () => {
    const seen: string[] = [];
    const [plain, isolated] = [new Listeners(), new Listeners(() => seen.push('error'))];
    for (const listeners of [plain, isolated]) {
      listeners.add(() => assert.fail('broken'));
      listeners.add(() => seen.push('next'));
    }
    assert.throws(() => plain.emit(), /broken/);
    isolated.emit();
    assert.deepEqual(seen, ['error', 'next']);
  });
});
