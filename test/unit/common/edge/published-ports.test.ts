import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isBindTarget, mayConflict, publishedOn } from '../../../../common/edge/published-ports.ts';
import { PortConfig } from '../../../../proto/gen/swarm/types.ts';

test('ports are published on addresses of IPv6 from which packets can be led on', () => {
  assert.deepEqual(['::1', 'fd00::5', '2001:db8::1'].map(isBindTarget), [true, true, true]);
  const others = ['::', 'fe80::1', 'fe80::1%eth0', 'ff02::1', '::ffff:a00:1', 'FD00::5'];
  assert.deepEqual(others.filter(isBindTarget), []);
});

test('an address of IPv6 is the same one however it is written', () => {
  const on = (place: string) => publishedOn(PortConfig.fromPartial({}), [place]);
  assert.ok(mayConflict(on('fd00::5'), on('FD00:0::5')));
  assert.ok(!mayConflict(on('fd00::5'), on('fd00::6')));
});
