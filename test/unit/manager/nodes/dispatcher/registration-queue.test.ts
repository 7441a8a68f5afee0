import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sleep } from '../../../../../common/async/clock.ts';
import { isSwarmError } from '../../../../../common/base/errors.ts';
import {
  CONCURRENT_REGISTRATIONS,
  NEXT_ATTEMPT_MS,
  QUEUE_TIMEOUT_MS,
} from '../../../../../manager/nodes/dispatcher/registration-queue.ts';
import { ClusterSpec } from '../../../../../proto/gen/swarm/specs.ts';
import { NodeState } from '../../../../../proto/gen/swarm/types.ts';
import { type Harness, harness, Reader } from './harness.ts';
import { node } from './objects.ts';

const ids = Array.from({ length: 150 }, (_, i) => `n${i}`);

async function started(): Promise<Harness> {
  const world = await harness(ids.map((id) => node(id)));
  await world.dispatcher.start();
  return world;
}

function register({ dispatcher }: Harness, nodeId: string) {
  return new Reader((signal) =>
    dispatcher.session({ nodeId, addr: '' }, { sessionId: '' }, signal),
  );
}

test('a burst of registrations is admitted as fast as the nodes take their assignments', async () => {
  const world = await started();
  const sessions = ids.map((id) => register(world, id));
  const admitted = () => sessions.filter(({ messages }) => messages.length > 0).length;
  await world.clock.advance(100);
  assert.equal(admitted(), CONCURRENT_REGISTRATIONS);
  for (const [i, session] of sessions.entries()) {
    await world.clock.until(() => session.messages.length > 0, 5, 1);
    const request = { sessionId: session.last.sessionId, grantKey: '' };
    new Reader((signal) =>
      world.dispatcher.assignments({ nodeId: `n${i}`, addr: '' }, request, signal),
    );
  }
  assert.equal(admitted(), ids.length);
});

test('a node that is told to retry stays up for as long as it does', async (t) => {
  const world = await harness(ids.map((id) => node(id)));
  await world.store.update((tx) => {
    const spec = ClusterSpec.fromPartial({
      dispatcher: { heartbeatPeriod: { seconds: 0, nanos: 5e8 } },
    });
    tx.update('cluster', { ...tx.get('cluster', 'cluster')!, spec });
  });
  await world.dispatcher.start();
  const update = world.store.update.bind(world.store);
  t.mock.method(world.store, 'update', async (write: Parameters<typeof update>[0]) => {
    await sleep(world.clock, 100_000);
    return update(write);
  });
  for (const id of ids.slice(1)) register(world, id);
  for (let attempt = 0; attempt < 10; attempt++) {
    const session = register(world, 'n0');
    await world.clock.advance(QUEUE_TIMEOUT_MS);
    assert.ok(isSwarmError(session.error, 'SWM_RESOURCE_EXHAUSTED'), String(session.error));
    await world.clock.advance(NEXT_ATTEMPT_MS - QUEUE_TIMEOUT_MS);
  }
  const lastAttempt = world.clock.now();
  await world.clock.until(() => world.node('n0').status?.state === NodeState.DOWN, 200_000, 1_000);
  assert.ok(world.clock.now() - lastAttempt > 100_000, 'it was marked down while it retried');
});

test('a caller that hangs up while it waits is not registered', async () => {
  const world = await started();
  const sessions = ids.slice(0, CONCURRENT_REGISTRATIONS + 1).map((id) => register(world, id));
  sessions.at(-1)?.stop.abort();
  await world.clock.advance(QUEUE_TIMEOUT_MS);
  assert.equal(world.node(`n${CONCURRENT_REGISTRATIONS}`).status?.state, NodeState.UNKNOWN);
});
