import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Backend, BalancerScheduler } from '../../../../netdriver/balancer/types.ts';
import { RoundRobin } from '../../../../netdriver/relay/round-robin.ts';

const backends: Backend[] = [
  { ip: '10.0.0.3', weight: 1 },
  { ip: '10.0.0.4', weight: 0 },
  { ip: '10.0.0.5', weight: 1 },
  { ip: '10.0.0.6', weight: 1, backup: true },
];
const turns = (scheduler: BalancerScheduler, of = backends) =>
  new RoundRobin({ protocol: 'tcp', port: 80, snat: false, backends: of }, scheduler);

test('backends that take connections have them in turn', () => {
  const some = turns('rr');
  const taken = ['a', 'b', 'c'].map((client) => some.take(client)?.ip);
  assert.deepEqual(taken, ['10.0.0.3', '10.0.0.5', '10.0.0.3']);
});

test('by address a client has the same backend on every node, whatever else was asked', () => {
  const [here, there] = [turns('sh'), turns('sh', [...backends].reverse())];
  const clients = Array.from({ length: 50 }, (_, i) => `192.0.2.${i}`);
  const taken = clients.map((client) => here.take(client)?.ip);
  assert.deepEqual([...new Set(taken)].sort(), ['10.0.0.3', '10.0.0.5']);
  assert.deepEqual(
    clients.map((client) => there.take(client)?.ip),
    taken,
  );
});

test('without such a backend there is nobody to take', () => {
  assert.equal(turns('rr', backends.slice(1, 2)).take('a'), undefined);
});
