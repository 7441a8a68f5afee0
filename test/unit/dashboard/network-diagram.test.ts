import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NetworkRow } from '../../../common/api/dashboard.ts';
import {
  doctorAnnotations,
  NO_ANNOTATIONS,
  traceAnnotations,
} from '../../../dashboard/network/annotations.ts';
import { DRAWN, layOut } from '../../../dashboard/network/layout.ts';
import { type Topology, topologyOf } from '../../../dashboard/network/topology.ts';
import { Swarm } from '../../../dashboard/state/swarm.ts';
import { nodeRow, serviceRow, taskRow, upsert } from './rows.ts';

/** Nodes `n0`…, and the tasks `t1`… of the service `web`, dealt to them in turn. */
function topology(nodeCount: number, taskCount: number): Topology {
  const swarm = new Swarm();
  const nodes = Array.from({ length: nodeCount }, (_, i) => nodeRow(`n${i}`));
  const at = (address: string) => [
    { networkId: 'other', address: '10.9.0.1/24' },
    { networkId: 'net', address },
  ];
  const tasks = Array.from({ length: taskCount }, (_, i) =>
    taskRow(`t${i + 1}`, {
      slot: i + 1,
      nodeId: `n${i % nodeCount}`,
      addresses: at(`10.0.1.${i}/16`),
    }),
  );
  swarm.apply(upsert('nodes', ...nodes));
  swarm.apply(
    upsert('services', serviceRow('web', { vips: at('10.0.0.2/16') }), serviceRow('apart')),
  );
  swarm.apply(upsert('tasks', ...tasks));
  const network: NetworkRow = {
    id: 'net',
    name: 'net',
    driver: 'overlay',
    subnets: [],
    isIngress: false,
    isInternal: false,
    isEncrypted: false,
    nodes: nodes.map(({ id }) => ({ id, addresses: [] })),
  };
  return topologyOf(swarm, network);
}

test("a topology has only the network's own services and addresses", () => {
  const { services, nodes } = topology(2, 2);
  assert.deepEqual(services, [{ id: 'web', name: 'web', vips: ['10.0.0.2'], ports: [] }]);
  assert.deepEqual(nodes[1]?.endpoints, [
    { id: 't2', name: 'web.2', addresses: ['10.0.1.1'], tone: 'ok' },
  ]);
});

test("the doctor's worse direction marks a pair of nodes", () => {
  const { marks, paths } = doctorAnnotations({
    troubles: [],
    nodes: [
      { id: 'a', ways: { mtu: 1450, ways: [{ nodeId: 'b', replyMs: 1, largest: 1450 }] } },
      { id: 'b', ways: { mtu: 1450, ways: [{ nodeId: 'a', replyMs: 1, largest: 1200 }] } },
      { id: 'c', error: 'timeout' },
      { id: 'absent' },
    ],
  });
  assert.deepEqual(paths, [{ from: 'b', to: 'a', tone: 'warn', label: 'MTU 1200' }]);
  assert.deepEqual(
    [...marks].map(([id, { tone }]) => `${id} ${tone}`),
    ['a warn', 'b warn', 'c bad'],
  );
});

test('a large network is cut to size, and keeps the endpoint that a trace failed to reach', () => {
  const large = topology(100, 1000);
  const hops = [
    { at: 'web.1 on n0', what: '', isOk: true },
    { at: 'web.1000 on n99', what: '', isOk: false },
  ];
  const report = {
    from: 'web.1 on n0',
    to: 'web',
    reached: 'no',
    hops,
    causes: [],
    notes: [],
  } as const;
  const { nodes, arcs } = layOut(large, traceAnnotations(report, large));
  assert.equal(nodes.length, DRAWN.boxes);
  const last = nodes.at(-1)?.item;
  assert.deepEqual(
    [last?.endpoints.at(-1)?.name, last?.omitted],
    ['web.1000', 10 - DRAWN.endpoints],
  );
  assert.deepEqual(
    arcs.map(({ from, to, tone }) => [from, to, tone]),
    [['n0', 'n99', 'bad']],
  );
});

test('boxes neither overlap nor leave the diagram', () => {
  const { nodes, height } = layOut(topology(5, 33), NO_ANNOTATIONS);
  for (const [i, box] of nodes.entries()) {
    assert.ok(box.y + box.height < (nodes[i + 1]?.y ?? height), `box ${i}`);
  }
});
