import assert from 'node:assert/strict';
import { test } from 'node:test';
import { foreignBridges, forwardPolicyRules } from '../../../../netdriver/bridge/forward-policy.ts';
import type { Link } from '../../../../netdriver/kernel/types.ts';

test('a bridge with a physical port keeps bridging, and only a bridge of guests is routed', () => {
  const links = [
    { index: 1, name: 'br0', kind: 'bridge', master: 0 },
    { index: 2, name: 'eth0', kind: '', master: 1 },
    { index: 3, name: 'virbr0', kind: 'bridge', master: 0 },
    { index: 4, name: 'vnet0', kind: 'tun', master: 3 },
    { index: 5, name: 'swarm0', kind: 'bridge', master: 0 },
  ] as Link[];
  const policy = { restricted: { ip: ['wg0'] }, foreignBridges: foreignBridges(links, ['swarm0']) };
  assert.deepEqual(forwardPolicyRules(policy, 'ip').slice(2), [
    'iifname "wg0" accept',
    'iifname "br0" oifname "br0" accept',
    'iifname "virbr0" accept',
    'oifname "virbr0" accept',
    'drop',
  ]);
  assert.deepEqual(forwardPolicyRules(policy, 'ip6'), []);
});
