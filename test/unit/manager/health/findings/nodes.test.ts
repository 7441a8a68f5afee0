import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FINDING_LIMITS } from '../../../../../common/limits/findings.ts';
import type { MemberStatus } from '../../../../../manager/consensus/types.ts';
import { allocateNetwork } from '../../../../../manager/workloads/allocator/network.ts';
import { attachNode } from '../../../../../manager/workloads/allocator/node.ts';
import { Network } from '../../../../../proto/gen/swarm/objects.ts';
import { NodeSpec_Availability as Availability } from '../../../../../proto/gen/swarm/specs.ts';
import { NodeState, Reachability } from '../../../../../proto/gen/swarm/types.ts';
import { World, webWorld } from './world.ts';

const DOWN = { status: { state: NodeState.DOWN, message: 'heartbeat failure' } };

test('down, full and drained nodes, the most severe first', async () => {
  const world = await webWorld();
  await world.nodes(['drained'], () => ({ spec: { availability: Availability.DRAIN } }));
  await world.nodes(['full'], () => ({ description: { resources: { nanoCpus: 1e9 } } }));
  await world.nodes(['down'], () => DOWN);
  await world.task('web', {
    nodeId: 'full',
    spec: { resources: { reservations: { nanoCpus: 1e9 } } },
  });
  assert.deepEqual(await world.summaries(), [
    'error node-down: the node is down: heartbeat failure',
    'warning node-full: the node is full',
    'info node-drained: the node is drained: it gets no tasks',
  ]);
});

test('nodes without an ingress address share one finding, with the remedy', async () => {
  const world = new World();
  await world.nodes(['a', 'b', 'c']);
  const ipam = { configs: [{ subnet: '10.0.0.0/30' }] };
  const spec = { annotations: { name: 'ingress' }, ingress: true, ipam };
  await world.store.update((tx) => {
    tx.create('network', allocateNetwork(tx, Network.fromPartial({ id: 'net', spec })));
    attachNode(tx, 'a');
    assert.throws(() => attachNode(tx, 'b'), /no available IPv4 addresses/);
  });
  const summary = 'error ingress-full: the ingress network (10.0.0.0/30) had no address left for';
  assert.deepEqual(await world.summaries(), [`${summary} 2 nodes`]);
  assert.deepEqual(await world.summaries('b'), [`${summary} 1 node`]);
  assert.deepEqual(await world.summaries('a'), []);
  const [finding] = (await world.why()).findings;
  assert.match(String(finding?.details), /: b, c$/);
  assert.match(String(finding?.advice), /"swarmctl network enlarge ingress"/);
});

test('a task on a disconnected node is not called healthy', async () => {
  const world = await webWorld();
  await world.nodes(['away'], () => ({ status: { state: NodeState.UNKNOWN } }));
  await world.task('web', { nodeId: 'away' });
  assert.match(String(await world.summaries('web')), /^warning task-state-unknown/);
});

test('an unreachable manager, and then a lost quorum', async () => {
  const world = new World();
  const names = ['m1', 'm2', 'm3'];
  await world.nodes(names, (index) => ({
    managerStatus: {
      reachability: index === 2 ? Reachability.UNREACHABLE : Reachability.REACHABLE,
    },
  }));
  const members = names.map(
    (nodeId) => ({ nodeId, addr: `${nodeId}:2377`, self: nodeId === 'm1' }) as MemberStatus,
  );
  world.raft = { hasLeader: true, members };
  const [unreachable] = (await world.why()).findings;
  assert.deepEqual(
    [unreachable?.kind, unreachable?.object.name, unreachable?.details],
    [
      'manager-unreachable',
      'm3',
      ['2 of 3 managers are reachable: one more failure loses the quorum'],
    ],
  );
  world.raft = { hasLeader: false, members };
  const { findings } = await world.why('m1');
  assert.deepEqual(
    findings.map(({ kind }) => kind),
    ['quorum-lost'],
  );
  assert.match(String(findings[0]?.details), /2 of 3 managers.*m2 \(m2:2377\), m3/);
});

test('findings beyond the limit are counted', async () => {
  const world = new World();
  const { max } = FINDING_LIMITS.findings;
  await world.nodes(
    Array.from({ length: max + 7 }, (_, index) => `n${index}`),
    () => DOWN,
  );
  const { findings, omitted } = await world.why();
  assert.deepEqual([findings.length, omitted], [max, 7]);
});
