import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RELEASES } from '../releases.ts';
import { fieldEntries, isOffline, missingFrom, readEntries } from './entries.ts';
import { observeOffline } from './offline.ts';

test('no released command, flag, option, export, error code or name has disappeared', () => {
  const released = RELEASES.flatMap(({ commit }) => readEntries(commit)).filter(isOffline);
  assert.deepEqual(missingFrom(observeOffline('.'), [...new Set(released)]), []);
});

test('a field may be added or stop being null, but not be renamed or change its type', () => {
  const released = fieldEntries('field', { Ports: [{ Name: 'a' }], Slot: 1, Error: null });
  const current = fieldEntries('field', { Ports: [{ Id: 'a' }], Slot: '1', Error: {}, New: 1 });
  assert.deepEqual(missingFrom(current, released), [
    'field .Ports[].Name: string',
    'field .Slot: number',
  ]);
});
