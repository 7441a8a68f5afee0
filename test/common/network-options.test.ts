import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkNetworkOptions, encryptionOf } from '../../common/network-options.ts';

test('a network is encrypted when the option is there, and "no" is no value for it', () => {
  assert.equal(encryptionOf({}), undefined);
  for (const [encrypted, by] of [
    ['', 'esp'],
    ['true', 'esp'],
    ['wireguard', 'wireguard'],
  ] as const) {
    checkNetworkOptions({ encrypted });
    assert.equal(encryptionOf({ encrypted }), by);
  }
  assert.throws(
    () => checkNetworkOptions({ encrypted: 'false' }),
    /encrypted=false: .*leave it out/,
  );
});

test('IPv6 needs larger packets than IPv4', () => {
  const options = { 'com.docker.network.driver.mtu': '1279' };
  checkNetworkOptions(options);
  assert.throws(() => checkNetworkOptions(options, { ipv6: true }), /between 1280 and .* IPv6/);
});

test('what nobody would follow is refused: an unknown scheduler, and a bridge that is encrypted', () => {
  const scheduler = (name: string) => ({ 'swarm.balancer.scheduler': name });
  checkNetworkOptions(scheduler('sh'));
  assert.throws(() => checkNetworkOptions(scheduler('lc')), /=lc: it is rr .*, or sh/);
  for (const options of [scheduler('sh'), { encrypted: '' }]) {
    assert.throws(() => checkNetworkOptions(options, { driver: 'bridge' }), /--driver overlay/);
  }
});
