import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  checkEndpointOptions,
  deviceSettings,
} from '../../../../common/docker/networks/endpoint-options.ts';

const options = (ifname: string, sysctls: string) => ({
  'com.docker.network.endpoint.ifname': ifname,
  'com.docker.network.endpoint.sysctls': sysctls,
});

test('an attachment names its device and settings of it', () => {
  // The docker command writes IFNAME in small letters.
  const given = options(
    'back',
    'net.ipv4.conf.IFNAME.forwarding=1,net.ipv6.neigh.ifname.locktime=5',
  );
  checkEndpointOptions(given);
  assert.deepEqual(deviceSettings(given), {
    ifname: 'back',
    sysctls: { 'net/ipv4/conf/IFNAME/forwarding': '1', 'net/ipv6/neigh/IFNAME/locktime': '5' },
  });
});

test('what is not of that device is refused, and left out where it was taken before', () => {
  for (const given of [
    options('lo', ''),
    options('a/b', ''),
    options('', 'net.ipv4.ip_forward=1'),
    options('', 'net.ipv4.conf.IFNAME.../all/forwarding=1'),
  ]) {
    assert.throws(() => checkEndpointOptions(given), { code: 'SWM_INVALID_ARGUMENT' });
    assert.deepEqual(deviceSettings(given), {});
  }
});
