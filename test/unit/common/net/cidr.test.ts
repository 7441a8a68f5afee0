import assert from 'node:assert/strict';
import { test } from 'node:test';
import ipaddr from 'ipaddr.js';
import {
  contains,
  formatIp,
  formatIpv6,
  formatSubnet,
  overlaps,
  parseCidr,
  parseIp,
  parseSubnet,
} from '../../../../common/net/cidr.ts';

const subnet = (text: string) => parseSubnet(text)!;

test('addresses and subnets survive being parsed and written', () => {
  for (const text of ['10.0.0.1', '255.255.255.255', '0.0.0.0', 'fd00::1', '::']) {
    assert.equal(formatIp(parseIp(text)!), text);
  }
  assert.equal(formatSubnet(subnet('10.1.2.3/24')), '10.1.2.0/24');
  assert.equal(formatSubnet(subnet('fd00::abcd/64')), 'fd00::/64');
  assert.equal(subnet('10.0.0.0/8').last, parseIp('10.255.255.255')?.value);
});

test('IPv6 addresses are compressed as ipaddr.js does it, wherever their zeros are', () => {
  for (let zeros = 0; zeros < 256; zeros++) {
    for (const other of ['0001', '00a0', 'ffff']) {
      const groups = Array.from({ length: 8 }, (_, at) => ((zeros >> at) & 1 ? '0000' : other));
      assert.equal(formatIpv6(groups.join('')), ipaddr.parse(groups.join(':')).toString());
    }
  }
});

test('what is no address or subnet is refused', () => {
  for (const text of ['', '10.0.0', '10.0.0.256', '010.0.0.1', 'x', '10.0.0.0/8', 'fe80::1%a-b']) {
    assert.equal(parseIp(text), undefined, text);
  }
  for (const text of [
    '10.0.0.0',
    '10.0.0.0/33',
    '10.0.0.0/',
    '10.0.0.0/8/8',
    '10.0.0.0/-1',
    '/8',
  ]) {
    assert.equal(parseSubnet(text), undefined, text);
  }
});

test('subnets overlap when they share an address of one family', () => {
  assert.ok(overlaps(subnet('10.0.0.0/8'), subnet('10.9.0.0/16')));
  assert.ok(overlaps(subnet('10.9.0.0/16'), subnet('10.0.0.0/8')));
  assert.ok(!overlaps(subnet('10.0.0.0/24'), subnet('10.0.1.0/24')));
  assert.ok(!overlaps(subnet('0.0.0.0/0'), subnet('::/0')));
  assert.ok(contains(subnet('10.0.0.0/24'), parseIp('10.0.0.255')!));
  assert.ok(!contains(subnet('10.0.0.0/24'), parseIp('10.0.1.0')!));
});

test('parseCidr keeps the host bits and limits the digits of the prefix length', () => {
  assert.deepEqual(parseCidr('10.1.2.3/24'), {
    ...subnet('10.1.2.0/24'),
    address: parseIp('10.1.2.3'),
  });
  for (const text of ['10.1.2.3', '10.1.2.3/0024', '::/129']) {
    assert.equal(parseCidr(text), undefined, text);
  }
});
