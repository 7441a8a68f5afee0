import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  checkIpv6Ports,
  portBindings,
  withDefaultAddress,
} from '../../../../worker/engine/record/network-plan.ts';

const ipv4 = { subnet: '172.17.0.0/16', gateway: '172.17.0.1' };
const bridge = { name: 'bridge', driver: 'bridge', internal: false, subnets: [ipv4] } as const;
const on = (hostIp: string) => [
  { protocol: 'tcp', containerPort: 80, hostPort: 80, hostIp } as const,
];

test('a port on an address of IPv6 takes a way outside that has the family', () => {
  assert.throws(() => checkIpv6Ports(on('::1'), [bridge]), /on ::1: network bridge has no IPv6/);
  const ipv6 = { subnet: 'fd00::/64', gateway: 'fd00::1' };
  checkIpv6Ports(on('::1'), [bridge, { ...bridge, subnets: [{ ...ipv4, ipv6 }] }]);
  checkIpv6Ports(on('::1'), [{ ...bridge, driver: 'overlay' }]);
  for (const other of ['', '127.0.0.1', 'eth0']) checkIpv6Ports(on(other), [bridge]);
});

test('a port that is named for each family is two, of which that of IPv4 is enough', () => {
  const hosts = ['0.0.0.0', '::'].map((HostIp) => ({ HostIp, HostPort: '80' }));
  const ports = portBindings({} as never, { PortBindings: { '80/tcp': hosts } });
  assert.deepEqual(ports, [...on('0.0.0.0'), ...on('::')]);
  checkIpv6Ports(ports, [bridge]);
  assert.throws(() => checkIpv6Ports(on('::'), [bridge]), /on ::: network bridge has no IPv6/);
});

test('a bridge may say where ports without an address are published', () => {
  const naming = (address: string) => [
    { ...bridge, options: { 'com.docker.network.bridge.host_binding_ipv4': address } },
  ];
  assert.deepEqual(withDefaultAddress(on(''), naming('127.0.0.1')), on('127.0.0.1'));
  assert.deepEqual(withDefaultAddress(on('10.9.0.1'), naming('127.0.0.1')), on('10.9.0.1'));
  assert.deepEqual(withDefaultAddress(on(''), naming('0.0.0.0')), on(''));
});
