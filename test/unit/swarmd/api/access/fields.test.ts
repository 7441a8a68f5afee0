import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fieldsOf } from '../../../../../swarmd/api/access/fields/table.ts';
import { ROUTE_TABLE } from '../../../../../swarmd/api/access/route-table.ts';
import { fieldEntries, readEntries } from '../../../../compat/api/entries.ts';
import { RELEASES } from '../../../../compat/releases.ts';
import { undecidedFields } from './undecided-fields.ts';

type Sample = { ID: string; Items?: { Name: string; Token?: string }[] };
fieldsOf<Sample>()({ $: 'ID', Items: 'Name Token' });
// @ts-expect-error: `Token` is undecided.
fieldsOf<Sample>()({ $: 'ID', Items: 'Name' });
// @ts-expect-error: an object is not public as a whole.
fieldsOf<Sample>()('ID Items');

test('every route of viewers and operators names its field table', () => {
  const undecided = Object.entries(ROUTE_TABLE).filter(
    ([, [right, , options]]) => ['read', 'operate'].includes(right) && !options?.redact,
  );
  assert.deepEqual(undecided, []);
});

test('the tables have every field that a released node may send, and notice a new one', () => {
  assert.deepEqual(undecidedFields(RELEASES.flatMap(({ commit }) => readEntries(commit))), []);
  const added = fieldEntries('field node GET /containers/:id/json', { State: { Pid: 1, New: '' } });
  assert.deepEqual(undecidedFields(added), ['swarmd/api/access/fields lacks container.State.New']);
});
