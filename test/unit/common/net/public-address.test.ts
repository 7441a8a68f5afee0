import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isPublicAddress } from '../../../../common/net/public-address.ts';

test('only addresses outside the private and local ranges are public', () => {
  const open = ['203.0.113.7', '172.32.0.1', '100.128.0.1', '2001:db8::1'];
  const closed = ['10.1.2.3', '172.31.0.1', '100.64.0.1', '127.0.0.1', '0.0.0.0', '::1', 'fd00::1'];
  assert.deepEqual([...open, ...closed, 'fe80::1', 'host', ''].filter(isPublicAddress), open);
});
