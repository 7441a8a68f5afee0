import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changeDevices, parseServiceDevice } from '../../swarmctl/service/devices.ts';

test('--device-add replaces a device of the same source, and --device-rm needs only the source', () => {
  const labels = { a: 'b', 'swarm.devices': '/dev/a:/dev/x,vendor.com/gpu=0' };
  assert.deepEqual(changeDevices(labels, ['/dev/a:r']), {
    a: 'b',
    'swarm.devices': 'vendor.com/gpu=0,/dev/a:r',
  });
  assert.deepEqual(changeDevices(labels, [], ['/dev/a', 'vendor.com/gpu=0']), { a: 'b' });
  assert.throws(() => changeDevices(labels, [], ['/dev/x']), /has no device \/dev\/x/);
  assert.throws(() => parseServiceDevice('/dev/a,b'), /comma/);
  assert.throws(() => parseServiceDevice('gpu=0'), /or a CDI name/);
});
