import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  checkNetworkOptions,
  encryptionOf,
  networkOptionWarnings,
} from '../../../../common/docker/networks/network-options.ts';

/** The warnings for one option, which must be accepted. */
function warningsFor(option: string, driver: string): string {
  const [name = '', value = ''] = option.split('=');
  checkNetworkOptions({ [name]: value }, { driver });
  return networkOptionWarnings({ [name]: value }, driver).join('\n');
}

test('an overlay is encrypted when the option is present, whatever its value', () => {
  assert.equal(encryptionOf({}), undefined);
  for (const [encrypted, by] of [
    ['', 'esp'],
    ['true', 'esp'],
    ['wireguard', 'wireguard'],
  ] as const) {
    assert.equal(warningsFor(`encrypted=${encrypted}`, 'overlay'), '');
    assert.equal(encryptionOf({ encrypted }), by);
  }
  assert.equal(encryptionOf({ encrypted: 'false' }), 'esp');
  assert.match(warningsFor('encrypted=false', 'overlay'), /encrypted=false turns encryption on/);
});

test('IPv6 needs larger packets than IPv4', () => {
  const options = { 'com.docker.network.driver.mtu': '1279' };
  checkNetworkOptions(options);
  assert.throws(() => checkNetworkOptions(options, { ipv6: true }), /between 1280 and .* IPv6/);
});

test('overlay options without effect are accepted with a warning', () => {
  assert.equal(warningsFor('swarm.balancer.scheduler=sh', 'overlay'), '');
  assert.match(warningsFor('swarm.balancer.scheduler=lc', 'overlay'), /=lc is ignored.*rr is used/);
  assert.match(warningsFor('swarm.balancer.scheduler=sh', 'bridge'), /overlay networks only/);
  assert.match(warningsFor('encrypted', 'bridge'), /encrypted is ignored.*not encrypted/);
});

test('bridge options without effect are accepted with a warning, and defaults without one', () => {
  const check = (option: string, driver = 'bridge') =>
    warningsFor(`com.docker.network.${option}`, driver);
  for (const option of [
    'bridge.inhibit_ipv4=true',
    'bridge.gateway_mode_ipv4=routed',
    'bridge.gateway_mode_ipv6=isolated',
    'bridge.trusted_host_interfaces=eth1',
    'container_iface_prefix=far-too-long-a-prefix',
  ]) {
    assert.match(check(option), /is ignored/);
    assert.match(check(option, 'overlay'), /is ignored/);
  }
  for (const option of [
    'bridge.enable_icc=nope',
    'host_ipv4=fd00::1',
    'bridge.host_binding_ipv4=lo',
    'bridge.name=a/b',
  ]) {
    assert.throws(() => check(option), /invalid (option|bridge name)/);
    assert.match(check(option, 'overlay'), /bridge networks only/);
  }
  for (const option of [
    'bridge.enable_icc=false',
    'bridge.enable_ip_masquerade=0',
    'host_ipv6=fd00::1',
    'bridge.host_binding_ipv4=127.0.0.1',
  ]) {
    assert.equal(check(option), '');
    assert.match(check(option, 'overlay'), /bridge networks only/);
  }
  for (const option of [
    'bridge.enable_icc=true',
    'bridge.inhibit_ipv4=false',
    'bridge.gateway_mode_ipv4=nat',
    'bridge.host_binding_ipv4=0.0.0.0',
  ]) {
    assert.equal(check(option) + check(option, 'overlay'), '');
  }
});
