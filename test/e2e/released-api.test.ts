import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isOffline, missingFrom, readEntries } from '../compat/api/entries.ts';
import { observeOnline } from '../compat/api/online.ts';
import { RELEASES } from '../compat/releases.ts';
import { undecidedFields } from '../unit/swarmd/api/access/undecided-fields.ts';
import { noLab } from './lab.ts';

test('no released route, field, metric or peer call has disappeared', { skip: noLab }, async () => {
  const released = RELEASES.flatMap(({ commit }) => readEntries(commit));
  const online = new Set(released.filter((entry) => !isOffline(entry)));
  const observed = await observeOnline();
  assert.deepEqual(undecidedFields(observed), []);
  const missing = missingFrom(observed, [...online]);
  // A probe that times out on a busy machine omits fields too. A removed field is missing twice.
  assert.deepEqual(missing.length > 0 ? missingFrom(await observeOnline(), missing) : [], []);
});
