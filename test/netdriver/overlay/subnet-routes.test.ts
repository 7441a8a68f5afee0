import assert from 'node:assert/strict';
import { test } from 'node:test';
import { configureOps } from '../../../netdriver/overlay/plan.ts';
import type { NetworkConfig } from '../../../netdriver/types.ts';

test('a route to another subnet is spelled as the kernel lists it', () => {
  const subnets = [1, 2].map((n) => ({
    subnet: `10.0.${n}.0/24`,
    gateway: `10.0.${n}.1/24`,
    ipv6: { subnet: `fd71:084${n}::/64`, gateway: `fd71:84${n}::1` },
  }));
  const network = { ingress: true, subnets } as unknown as NetworkConfig;
  const ops = configureOps(network, { address: '10.0.1.5/24', mac: '', ifname: 'eth0' });
  const targets = ops.flatMap((op) => (op.op === 'set-route' ? [op.to] : []));
  assert.deepEqual(targets, ['10.0.2.0/24', 'fd71:842::/64']);
});
