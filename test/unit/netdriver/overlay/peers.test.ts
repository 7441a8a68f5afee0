import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { unpaced } from '../../../../netdriver/base/steps.ts';
import type { LinkOp } from '../../../../netdriver/kernel/types.ts';
import {
  NO_PEERS,
  type PeerState,
  peerDifferences,
  peerOps,
} from '../../../../netdriver/overlay/peers.ts';
import type { PeerEntry } from '../../../../netdriver/records/endpoint.ts';
import fc from '../../../support/fast-check.ts';
import { planPeers } from '../support/full-plan.ts';

const subnets = [
  { subnet: '10.0.1.0/24', gateway: '10.0.1.1', vni: 4097 },
  { subnet: '10.0.2.0/24', gateway: '10.0.2.1', vni: 4098 },
];
const network = { subnets };

const rows = fc.array(
  fc.record({
    owner: fc.constantFrom('self', 'a', 'b', 'c'),
    version: fc.integer({ min: 1, max: 20 }),
    ip: fc
      .tuple(fc.integer({ min: 1, max: 3 }), fc.integer({ min: 2, max: 9 }))
      .map(([net, host]) => `10.0.${net}.${host}`),
    vtep: fc.constantFrom('192.168.1.1', '192.168.1.2', '192.168.1.3'),
  }),
  { maxLength: 14 },
);

const local = { nodeId: 'self', addresses: new Set(['10.0.1.2']) };

/** The device as the kernel keeps it: one entry per address, one per hardware address. */
class Device {
  readonly neighbours = new Map<string, string>();
  readonly fdb = new Map<string, string>();

  apply(ops: readonly LinkOp[]): void {
    for (const op of ops) {
      if (op.op === 'set-neighbour') this.neighbours.set(`${op.dev} ${op.ip}`, op.mac);
      else if (op.op === 'del-neighbour') assert.ok(this.neighbours.delete(`${op.dev} ${op.ip}`));
      else if (op.op === 'set-fdb') this.fdb.set(`${op.dev} ${op.mac}`, op.vtep);
      else if (op.op === 'del-fdb') assert.ok(this.fdb.delete(`${op.dev} ${op.mac}`));
      else assert.fail(`unexpected ${op.op}`);
    }
  }

  state(): PeerState {
    const entries = (map: Map<string, string>) => [...map].map((entry) => entry.join(' '));
    return { neighbours: new Set(entries(this.neighbours)), fdb: new Set(entries(this.fdb)) };
  }
}

describe('peers of an overlay', () => {
  test('the operations lead from any state to any other', () => {
    fc.assert(
      fc.property(fc.array(rows, { maxLength: 4 }), (steps) => {
        const device = new Device();
        let state = NO_PEERS;
        for (const step of steps) {
          const next = planPeers(network, step, local);
          device.apply(peerOps(state, next));
          assert.deepEqual(device.state(), next);
          state = next;
        }
      }),
    );
  });

  test('the order of the rows does not matter', () => {
    fc.assert(
      fc.property(rows, (some) => {
        const distinct = [...new Map(some.map((r) => [`${r.version} ${r.owner}`, r])).values()];
        const reversed = planPeers(network, [...distinct].reverse(), local);
        assert.deepEqual(planPeers(network, distinct, local), reversed);
      }),
    );
  });

  const row = (init: Partial<PeerEntry>): PeerEntry => ({
    owner: 'a',
    version: 1,
    ip: '10.0.1.9',
    vtep: '192.168.1.1',
    ...init,
  });

  test('an address that moved is where it was assigned last', () => {
    const moved = [row({}), row({ owner: 'b', version: 7, vtep: '192.168.1.2' })];
    for (const order of [moved, [...moved].reverse()]) {
      assert.deepEqual(planPeers(network, order, local), {
        neighbours: new Set(['vxlan0', 'br0'].map((dev) => `${dev} 10.0.1.9 02:42:0a:00:01:09`)),
        fdb: new Set(['vxlan0 02:42:0a:00:01:09 192.168.1.2']),
      });
    }
  });

  test('a move replaces the entry in place', () => {
    const before = planPeers(network, [row({})], local);
    const after = planPeers(network, [row({ version: 2, vtep: '192.168.1.2' })], local);
    assert.deepEqual(peerOps(before, after), [
      { op: 'set-fdb', dev: 'vxlan0', mac: '02:42:0a:00:01:09', vtep: '192.168.1.2' },
    ]);
  });

  test('own rows, own addresses and foreign subnets are left out', () => {
    const none = [row({ owner: 'self' }), row({ ip: '10.0.1.2' }), row({ ip: '10.9.9.9' })];
    assert.deepEqual(planPeers(network, none, local), NO_PEERS);
  });

  test('each subnet has its own devices, and a single one needs no bridge that knows the way', () => {
    const rows = [row({ ip: '10.0.2.7' })];
    const mac = '02:42:0a:00:02:07';
    const neighboursOn = (some: typeof subnets) => [
      ...planPeers({ subnets: some }, rows, local).neighbours,
    ];
    assert.deepEqual(neighboursOn(subnets), [`vxlan1 10.0.2.7 ${mac}`, `br1 10.0.2.7 ${mac}`]);
    assert.deepEqual(neighboursOn(subnets.slice(1)), [`vxlan0 10.0.2.7 ${mac}`]);
  });

  test('what a device holds reads back as the same state', () => {
    const single = { subnets: subnets.slice(0, 1) };
    const entries = {
      neighbours: [{ ip: '10.0.1.9', mac: '02:42:0a:00:01:09' }],
      fdb: [{ mac: '02:42:0a:00:01:09', vtep: '192.168.1.1' }],
    };
    const differences = (...vteps: [string, string][]) =>
      unpaced(peerDifferences(single, new Map([['vxlan0', entries]]), new Map(vteps))).map(
        ({ op }) => op,
      );
    assert.deepEqual(differences(['10.0.1.9', '192.168.1.1']), []);
    assert.deepEqual(differences(['10.0.1.9', '192.168.1.2']), ['set-fdb']);
    assert.deepEqual(differences(), ['del-neighbour', 'del-fdb']);
  });
});
