import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { type TestContext, test } from 'node:test';
import { type Clock, systemClock } from '../../../../../common/async/clock.ts';
import { nextTurn } from '../../../../../common/async/yield-turn.ts';
import { systemRandom } from '../../../../../common/base/random.ts';
import { silentLogger } from '../../../../../common/log/logger.ts';
import { Exchange } from '../../../../../worker/runtime/image/exchange/exchange.ts';
import type { Survey } from '../../../../../worker/runtime/image/exchange/survey.ts';
import type { Repository } from '../../../../../worker/runtime/image/registry/registry.ts';
import { collectGarbage } from '../../../../support/memory.ts';
import { VirtualClock } from '../../../../support/virtual-clock.ts';
import { FakeSwarm } from './fake-swarm.ts';

const FASTER = 10;
const hastyClock: Clock = {
  now: systemClock.now,
  monotonic: () => systemClock.monotonic() * FASTER,
  setTimer: (ms, fn) => systemClock.setTimer(ms / FASTER, fn),
};
const CONTENT = Buffer.alloc(1024 * 1024, 7);
const HALF = CONTENT.length / 2;
const blob = { mediaType: '', digest: `sha256:${'1'.repeat(64)}`, size: CONTENT.length };

async function exchangeIn(t: TestContext, swarm: FakeSwarm, clock: Clock): Promise<Exchange> {
  const exchange = new Exchange({
    members: await swarm.join('self'),
    clock,
    random: systemRandom,
    logger: silentLogger,
    // For what this node has itself, which is nothing.
    ...({} as Pick<ConstructorParameters<typeof Exchange>[0], 'client' | 'content' | 'images'>),
  });
  t.after(() => exchange.close());
  return exchange;
}

test('a member that falls silent is left for another one at once', async (t) => {
  const swarm = new FakeSwarm();
  t.after(() => swarm.close());
  const join = async (nodeId: string, serveBlob: RequestListener) => {
    const server = createServer((request, response) => {
      if (request.url?.startsWith('/blobs/')) serveBlob(request, response);
      else response.writeHead(404).end();
    });
    const { serve } = await swarm.join(nodeId);
    serve((_, connection) => server.emit('connection', connection));
  };
  let left: Promise<unknown> | undefined;
  await join('silent', (_, response) => {
    response.writeHead(200, { 'content-length': CONTENT.length }).write(CONTENT.subarray(0, HALF));
    left = new Promise((resolve) => response.once('close', resolve));
  });
  await join('whole', ({ headers }, response) => {
    assert.equal(headers.range, `bytes=${HALF}-`);
    response.end(CONTENT.subarray(HALF));
  });
  const exchange = await exchangeIn(t, swarm, hastyClock);
  const survey = { holders: async () => ['silent', 'whole'] } as Partial<Survey> as Survey;
  const { signal } = new AbortController();
  const pieces: Uint8Array[] = [];
  for await (const piece of exchange.blob(blob, 0, { repository: undefined, survey, signal })) {
    pieces.push(piece);
  }
  assert.deepEqual(Buffer.concat(pieces), CONTENT);
  assert.equal(getEventListeners(signal, 'abort').length, 0);
  await left;
});

test('pieces that were passed on are left to the garbage collector', async (t) => {
  const swarm = new FakeSwarm();
  t.after(() => swarm.close());
  const exchange = await exchangeIn(t, swarm, new VirtualClock());
  const repository = {
    async *blob() {
      for (let at = 0; at < blob.size; at += 1024) yield new Uint8Array(1024);
    },
  } as Partial<Repository> as Repository;
  const passed: WeakRef<Uint8Array>[] = [];
  for await (const piece of exchange.blob(blob, 0, { repository, survey: exchange.survey([]) })) {
    if (passed.push(new WeakRef(piece)) !== 100) continue;
    await nextTurn();
    collectGarbage();
    assert.ok(passed.filter((one) => one.deref()).length < 10);
  }
  assert.equal(passed.length, 1024);
});
