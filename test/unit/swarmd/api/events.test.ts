import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Commit, ReadTx, StoreChange } from '../../../../manager/index.ts';
import { Node, Service, Task } from '../../../../proto/gen/swarm/objects.ts';
import {
  NodeRole,
  NodeState,
  TaskState,
  UpdateStatus_UpdateState,
} from '../../../../proto/gen/swarm/types.ts';
import { PullEvents } from '../../../../swarmd/api/events/arrival-events.ts';
import { clusterEvents } from '../../../../swarmd/api/events/cluster-events.ts';
import { EventHub } from '../../../../swarmd/api/events/event-hub.ts';
import { feedEvents } from '../../../../swarmd/api/events/event-sources.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { networkSpec, serviceSpec } from '../../manager/control-fixture.ts';
import { apiBench } from './bench.ts';

const NOW = 5_000;
const commit = (...changes: StoreChange[]): Commit => ({ index: 1, changes, restored: false });

function service(replicas: number, image: string, partial: object = {}): Service {
  const spec = serviceSpec('web', {
    mode: { $case: 'replicated', replicated: { replicas } },
    task: { runtime: { $case: 'container', container: { image } } },
  });
  const meta = { createdAt: new Date(1_000), updatedAt: new Date(2_000) };
  return Service.fromPartial({ id: 's', spec, meta, ...partial });
}

const serviceUpdate = (old: Service, object: Service) =>
  clusterEvents(commit({ type: 'update', kind: 'service', old, object }), NOW);

test('creation and removal name the object', () => {
  const object = service(1, 'a');
  const events = clusterEvents(
    commit(
      { type: 'create', kind: 'service', object },
      { type: 'remove', kind: 'service', object },
    ),
    NOW,
  );
  assert.deepEqual(
    events.map(({ action, timeMs, attributes }) => [action, timeMs, attributes]),
    [
      ['create', 1_000, { name: 'web' }],
      ['remove', NOW, { name: 'web' }],
    ],
  );
  assert.equal(events[0]?.scope, 'swarm');
});

test('an updated service tells replicas, image and the state of the update', () => {
  const updateStatus = { state: UpdateStatus_UpdateState.UPDATING };
  const [event] = serviceUpdate(service(1, 'a'), service(2, 'b', { updateStatus }));
  assert.deepEqual(event?.attributes, {
    name: 'web',
    'replicas.old': '1',
    'replicas.new': '2',
    'image.old': 'a',
    'image.new': 'b',
    'updatestate.old': '',
    'updatestate.new': 'updating',
  });
});

test('bookkeeping is no event', () => {
  assert.deepEqual(
    serviceUpdate(service(1, 'a'), service(1, 'a', { previousSpecVersion: { index: 7 } })),
    [],
  );
  const task = { id: 't' } as never;
  assert.deepEqual(clusterEvents(commit({ type: 'create', kind: 'task', object: task }), NOW), []);
});

test('a changed node tells what changed', () => {
  const node = (state: NodeState, leader: boolean) =>
    Node.fromPartial({
      id: 'n',
      spec: { annotations: {}, desiredRole: NodeRole.MANAGER },
      description: { hostname: 'host1' },
      status: { state },
      managerStatus: { leader },
    });
  const old = node(NodeState.READY, true);
  const object = node(NodeState.DOWN, false);
  const [event] = clusterEvents(commit({ type: 'update', kind: 'node', old, object }), NOW);
  assert.deepEqual(event?.attributes, {
    name: 'host1',
    'state.old': 'ready',
    'state.new': 'down',
    'leader.old': 'true',
    'leader.new': 'false',
  });
});

test('an image that comes to many nodes is one event in ten seconds, of the slowest', () => {
  const source = 's'.repeat(25);
  const hosts = new Map([
    ['n1', 'worker-1'],
    ['n2', 'worker-2'],
    [source, 'manager'],
  ]);
  const tasks = [...hosts.keys()].map((nodeId, i) =>
    Task.fromPartial({
      id: `t${i}`,
      nodeId,
      serviceId: 'web-id',
      serviceAnnotations: { name: 'web' },
      status: {
        state: nodeId === source ? TaskState.RUNNING : TaskState.PREPARING,
        message: `preparing (${300 - i} of 480 MB, from ${source})`,
      },
    }),
  );
  const tx = {
    find: () => tasks,
    get: (_kind: string, id: string) => ({ description: { hostname: hosts.get(id) } }),
  } as unknown as ReadTx;
  const changes = tasks.map((object) => ({ type: 'update', kind: 'task', object, old: object }));
  const arrivals = new PullEvents();
  const eventsAt = (now: number) => arrivals.of(commit(...(changes as StoreChange[])), tx, now);
  const [event, ...others] = eventsAt(20_000);
  assert.equal(others.length, 0);
  assert.deepEqual([event?.type, event?.action, event?.id], ['service', 'prepare', 'web-id']);
  assert.deepEqual(event?.attributes, {
    name: 'web',
    node: 'worker-2',
    progress: '299 of 480 MB, from manager',
    tasks: '2',
  });
  assert.equal(eventsAt(29_000).length, 0);
  assert.equal(eventsAt(30_000).length, 1);
});

test('the hub forgets the oldest events', () => {
  const hub = new EventHub({ capacity: 2 });
  for (const [i, id] of ['a', 'b', 'c'].entries()) {
    hub.publish({
      type: 'volume',
      action: 'create',
      id,
      attributes: {},
      scope: 'local',
      timeMs: i,
    });
  }
  assert.deepEqual(
    hub.past(0, 9).map(({ id }) => id),
    ['b', 'c'],
  );
  assert.deepEqual(
    hub.past(2, 2).map(({ id }) => id),
    ['c'],
  );
});

test('the sources follow the manager as it comes and goes', async () => {
  const bench = await apiBench();
  const events = new EventHub();
  const stop = feedEvents({ node: bench.node, events, clock: new VirtualClock() });
  const names = () =>
    events.past(0, Number.MAX_SAFE_INTEGER).map((event) => event.attributes['name']);
  await bench.control.control.createNetwork({ spec: networkSpec('one') });
  bench.node.become({ role: 'worker' }, undefined);
  await bench.control.control.createNetwork({ spec: networkSpec('two') });
  bench.node.become({ role: 'manager' }, bench.manager);
  await bench.control.control.createNetwork({ spec: networkSpec('three') });
  stop();
  await bench.control.control.createNetwork({ spec: networkSpec('four') });
  assert.deepEqual(names(), ['one', 'three']);
});
