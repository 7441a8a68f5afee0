import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  canonicalIpv6,
  canPairAll,
  isOrdinal,
  ordinalOf,
  ordinalsOf,
  pairedIpv4Of,
  pairedIpv6Of,
} from '../../../../common/net/dual-stack.ts';

const PAIR = { ipv4: '10.0.1.0/24', ipv6: 'fd00:1::/64' };

test('an address of the one family says which one of the other belongs to it', () => {
  assert.equal(pairedIpv6Of('10.0.1.255', PAIR), 'fd00:1::ff');
  assert.equal(pairedIpv4Of('FD00:1:0::00ff', PAIR), '10.0.1.255');
  assert.equal(pairedIpv4Of('fd00:1::100', PAIR), undefined);
  assert.equal(pairedIpv4Of('fd00::1', PAIR), undefined);
  const small = { ipv4: '192.168.7.16/28', ipv6: '2001:db8::10/124' };
  assert.equal(pairedIpv6Of('192.168.7.18', small), '2001:db8::12');
});

test('both subnets have room for the same endpoints', () => {
  assert.equal(canPairAll(PAIR), true);
  assert.equal(canPairAll({ ipv4: '10.0.0.0/8', ipv6: 'fd00::/112' }), false);
});

test('endpoints with IPv6 alone are numbered from the beginning of their subnet', () => {
  assert.equal(ordinalOf('fd00:1::15', 'fd00:1::/64'), '0.0.0.21');
  assert.equal(ordinalOf('fd00:1::ff:ffff', 'fd00:1::/64'), '0.255.255.255');
  assert.equal(ordinalOf('fd00:1::100:0', 'fd00:1::/64'), undefined);
  assert.equal(ordinalsOf('fd00:1::/64'), '0.0.0.0/8');
  assert.equal(ordinalsOf('fd00:1::/120'), '0.0.0.0/24');
  assert.deepEqual(['0.0.0.21', '10.0.0.21', ''].map(isOrdinal), [true, false, false]);
});

test('an address has one text', () => {
  assert.equal(canonicalIpv6('FD00:0:0::0001'), 'fd00::1');
});
