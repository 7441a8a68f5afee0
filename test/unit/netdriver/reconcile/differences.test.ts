import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LinkOp, NamespaceState } from '../../../../netdriver/kernel/types.ts';
import { differences } from '../../../../netdriver/reconcile/differences.ts';

test('IPv6 routes are compared by value, however the plan spells them', () => {
  const empty = { addresses: [], routes: [], rules: [] };
  const routes = [{ to: 'fd71:842::/64', via: 'fd71:841::1', dev: 'eth0', table: 254 }];
  const state: NamespaceState = {
    ...empty,
    links: [],
    ndpProxies: [],
    withoutLinkLocal: [],
    ipv6: { ...empty, routes },
  };
  const route = (to: string, via: string): LinkOp => ({ op: 'set-route', to, via, dev: 'eth0' });
  const present = [
    route('fd71:0842::/64', 'fd71:841::1'),
    route('FD71:842:0::/64', 'fd71:0841::1'),
  ];
  const missing = [route('fd71:0843::/64', 'fd71:841::1'), route('fd71:0842::/64', 'fd71:0841::2')];
  assert.deepEqual(differences([...present, ...missing], state), missing);
});
