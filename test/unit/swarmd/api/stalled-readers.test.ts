import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import { test } from 'node:test';
import { STREAM_ERROR_TRAILER } from '../../../../common/api/stream-error.ts';
import { nextTurn } from '../../../../common/async/yield-turn.ts';
import { RESPONSE_LIMITS } from '../../../../common/limits/http.ts';
import type { EngineApi, EngineEvent } from '../../../../worker/index.ts';
import { eventually } from '../../../support/eventually.ts';
import { run } from '../../swarmctl/run.ts';
import { testCluster } from '../cluster-api/cluster.ts';
import type { FakeEngine } from './fake-engine.ts';
import { answered, serve, textOf } from './served.ts';

/** More than the limit and the socket buffers hold. */
const COUNT = RESPONSE_LIMITS.pendingEvents.max * 4;

function event(index: number, action = 'start'): EngineEvent {
  return { type: 'container', action, id: String(index), attributes: {}, timeMs: Date.now() };
}

async function publish(engine: FakeEngine, action?: string): Promise<void> {
  for (let index = 0; index < COUNT; index++) {
    engine.publish(event(index, action));
    if (index % 100 === 0) await nextTurn();
  }
}

async function assertEndsWithoutGap(response: http.IncomingMessage): Promise<void> {
  const lines = (await textOf(response)).trim().split('\n');
  const ids = lines.map((line) => Number(JSON.parse(line).Actor.ID)).filter((id) => id >= 0);
  assert.ok(ids.length >= RESPONSE_LIMITS.pendingEvents.max - 100 && ids.length < COUNT);
  assert.deepEqual(ids, [...ids.keys()]);
  assert.match(response.trailers[STREAM_ERROR_TRAILER] ?? '', /fell .*behind/);
}

test('a stalled events reader gets a prefix of the events, then the end and its reason', async (t) => {
  const bench = await serve(t);
  const response = await answered(bench.request('GET', '/events'));
  await publish(bench.node.engine);
  await assertEndsWithoutGap(response);
});

test('events that a stalled reader has filtered out do not count against it', async (t) => {
  const bench = await serve(t);
  const response = await answered(bench.request('GET', '/events?filters={"event":["die"]}'));
  for (let index = 0; index < COUNT; index++) bench.node.engine.publish(event(index));
  bench.node.engine.publish(event(7, 'die'));
  const [line] = await once(response, 'data');
  assert.equal(JSON.parse(line).Actor.ID, '7');
});

test('the cluster API ends the stream of a stalled reader too', async (t) => {
  const { socketPath, worker } = await testCluster(t);
  worker.node.engine.publish(event(-1));
  const response = await answered(http.get({ socketPath, path: '/events?since=1' }));
  await once(response, 'readable');
  // One burst, which the manager cannot keep up with either.
  for (let index = 0; index < COUNT; index++) worker.node.engine.publish(event(index));
  await assertEndsWithoutGap(response);
});

test('swarmctl events fails with the reason when its stream is ended', async (t) => {
  const { socketPath, node } = await serve(t);
  let isDone = false;
  const result = run(undefined, ['-H', `unix://${socketPath}`, 'events']).finally(() => {
    isDone = true;
  });
  await eventually(() => {
    for (let index = 0; index < COUNT; index++) node.engine.publish(event(index));
    assert.ok(isDone);
  });
  const { code, stderr } = await result;
  assert.equal(code, 1);
  assert.match(stderr, /ended the event stream: the client fell 4096 events .*--filter/);
});

test('progress messages for a client that does not read are not buffered without limit', async (t) => {
  const bench = await serve(t);
  const status = 'x'.repeat(RESPONSE_LIMITS.pendingBytes.max / 8);
  const stalled = new EventTarget();
  const images: EngineApi['images'] = bench.node.engine.images;
  images.push = async (_reference, { progress }) => {
    progress({ status: 'first' });
    await once(stalled, 'stalled');
    for (let count = 0; count < 16; count++) progress({ status });
  };
  const response = await answered(bench.request('POST', '/images/app/push'));
  stalled.dispatchEvent(new Event('stalled'));
  await assert.rejects(textOf(response), { code: 'ECONNRESET' });
});
