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

test('options of bridges that would not be followed are refused, and their defaults pass', () => {
  const check = (option: string, driver = 'bridge') => {
    const [name, value = ''] = option.split('=');
    checkNetworkOptions({ [`com.docker.network.${name}`]: value }, { driver });
  };
  for (const option of [
    'bridge.inhibit_ipv4=true',
    'bridge.gateway_mode_ipv4=routed',
    'bridge.gateway_mode_ipv6=isolated',
    'bridge.trusted_host_interfaces=eth1',
  ]) {
    assert.throws(() => check(option), /cannot follow the option/);
  }
  for (const option of [
    'bridge.enable_icc=no',
    'host_ipv4=fd00::1',
    'bridge.host_binding_ipv4=lo',
  ]) {
    assert.throws(() => check(option), /invalid option/);
  }
  for (const option of [
    'bridge.enable_icc=0',
    'host_ipv6=fd00::1',
    'bridge.host_binding_ipv4=127.0.0.1',
  ]) {
    check(option);
    assert.throws(() => check(option, 'overlay'), /it is for bridges/);
  }
  for (const option of [
    'bridge.enable_icc=true',
    'bridge.inhibit_ipv4=false',
    'bridge.gateway_mode_ipv4=nat',
    'bridge.host_binding_ipv4=0.0.0.0',
  ]) {
    check(option);
    check(option, 'overlay');
  }
});
