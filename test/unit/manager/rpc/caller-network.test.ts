import assert from 'node:assert/strict';
import { test } from 'node:test';
import { networkOf } from '../../../../manager/rpc/caller-network.ts';

test('an IPv6 customer is one, whichever of his addresses he takes', () => {
  assert.equal(networkOf('2001:db8:1:2:aaaa::1'), networkOf('2001:0db8:0001:0002::2'));
  assert.notEqual(networkOf('2001:db8:1:2::1'), networkOf('2001:db8:1:3::1'));
  assert.equal(networkOf('::1'), '0:0:0:0');
  assert.equal(networkOf('::ffff:10.0.0.1'), '10.0.0.1');
});
