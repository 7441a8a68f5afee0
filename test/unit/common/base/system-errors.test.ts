import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorCode } from '../../../../common/base/system-errors.ts';

test('only a string is an error code', () => {
  const thrown = [{ code: 'ENOENT' }, { code: 14 }, new DOMException('', 'AbortError'), null, 'x'];
  assert.deepEqual(thrown.map(errorCode), ['ENOENT', '', '', '', '']);
});
