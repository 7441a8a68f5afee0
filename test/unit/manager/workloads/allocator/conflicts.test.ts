import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pino } from 'pino';
import { ConflictLog } from '../../../../../manager/workloads/allocator/conflict-log.ts';
import { routeConflicts } from '../../../../../manager/workloads/allocator/conflicts.ts';
import { type Network, Node } from '../../../../../proto/gen/swarm/objects.ts';
import { localStore } from '../../../../support/local-store.ts';
import { runnerOf } from '../../../../support/run-controller.ts';
import { settle, VirtualClock } from '../../../../support/virtual-clock.ts';
import { World } from './world.ts';

const subnet = (network: Network) => network.ipam?.configs[0]?.subnet;
const named = (...subnets: string[]) => ({
  ipam: { configs: subnets.map((text) => ({ subnet: text })) },
});

class Hosts extends World {
  /** What a node tells of itself when it registers. */
  async routes(id: string, ...routes: string[]): Promise<void> {
    await this.store.update((tx) => {
      const description = { hostname: `host-${id}`, routes };
      const known = tx.get('node', id);
      const node = Node.fromPartial({ ...known, id, description });
      if (known) tx.update('node', { ...node, meta: known.meta });
      else tx.create('node', node);
    });
  }

  conflicts(): string[] {
    return this.store.view((tx) => routeConflicts(tx));
  }
}

test('an automatic subnet keeps clear of what nodes have routes to', async () => {
  const hosts = new Hosts(localStore().store);
  await hosts.routes('a', '10.0.0.0/16', '192.168.0.0/24');
  await hosts.routes('b', '10.1.0.0/24', '10.1.1.128/25', '10.1.2.7/32');
  assert.equal(subnet(await hosts.network('one')), '10.1.3.0/24');
  assert.deepEqual(hosts.conflicts(), []);
});

test('a route to all of the pools counts less than those to parts of them', async () => {
  const hosts = new Hosts(localStore().store);
  await hosts.routes('a', '10.0.0.0/8', '10.0.0.0/24');
  assert.equal(subnet(await hosts.network('one')), '10.0.1.0/24');
  assert.deepEqual(hosts.conflicts(), [
    'the subnet 10.0.1.0/24 of network one overlaps the route to 10.0.0.0/8 of node host-a: ' +
      'containers on the network cannot reach hosts on that route',
  ]);
});

test('a conflict is there as long as both sides of it are', async () => {
  const hosts = new Hosts(localStore().store);
  await hosts.network('one', named('10.5.0.0/24', '10.6.0.0/24'));
  await hosts.routes('a', '10.6.0.0/16', '0.0.0.0/0 and more');
  await hosts.routes('b', '10.6.0.0/16');
  const [conflict, ...others] = hosts.conflicts();
  assert.match(
    conflict ?? '',
    /10.6.0.0\/24 of network one .* 10.6.0.0\/16 of node host-a and 1 more/,
  );
  assert.deepEqual(others, []);
  await hosts.routes('a');
  assert.match(hosts.conflicts().join(), /node host-b:/);
  await hosts.remove('node', 'b');
  assert.deepEqual(hosts.conflicts(), []);
});

test('the log tells of each conflict once, and of its end', async () => {
  const { store } = localStore();
  const hosts = new Hosts(store);
  const lines: { level: number; msg: string }[] = [];
  const logger = pino({ base: null }, { write: (line) => void lines.push(JSON.parse(line)) });
  const log = runnerOf(ConflictLog, { store, logger, clock: new VirtualClock() });
  await log.start();
  await hosts.network('one', named('10.5.0.0/24'));
  await hosts.routes('a', '10.5.0.0/16');
  await settle();
  await hosts.routes('a', '10.5.0.0/16', '10.9.0.0/16');
  await settle();
  await hosts.routes('a');
  await settle();
  await log.stop();
  assert.deepEqual(
    lines.map(({ level, msg }) => [level, msg.slice(0, 34)]),
    [
      [40, 'the subnet 10.5.0.0/24 of network '],
      [30, 'resolved: the subnet 10.5.0.0/24 o'],
    ],
  );
});
