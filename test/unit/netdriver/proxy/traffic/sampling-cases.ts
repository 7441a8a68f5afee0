import assert from 'node:assert/strict';
import { Agent, type RequestListener } from 'node:http';
import { createServer } from 'node:http2';
import { it, type TestContext } from 'node:test';
import { quantileMs } from '../../../../../common/workloads/samples/latency.ts';
import { sumOf } from '../../../../../manager/workloads/response-checks/trial.ts';
import type { TaskResponses } from '../../../../../proto/gen/swarm/samples.ts';
import { eventually } from '../../../../support/eventually.ts';
import { echoServer } from '../config/site.ts';
import { ALWAYS, HOST, marked, NEVER, Shop, splitAt, taskOn } from './shop.ts';

const CLOSED_PORT = 9;

export function samplingCases(program: string): void {
  async function withCanary(t: TestContext, app: RequestListener, options = ''): Promise<Shop> {
    const shop = await Shop.open(t, program, options);
    shop.node.setTasks(await shop.node.task('old'), marked(await shop.task('new', app)));
    await shop.assign(splitAt(100));
    await shop.sample();
    return shop;
  }

  it('counts requests, errors and latencies per version, apart from forced ones', async (t) => {
    const shop = await withCanary(t, ({ url }, response) => {
      setTimeout(() => response.writeHead(Number(url?.slice(1)) || 200).end('new'), 40);
    });
    for (const path of ['/', '/404', '/500']) await shop.outcomes(2, { path });
    await shop.outcomes(2, { ...ALWAYS, path: '/500' });
    await shop.outcomes(3, NEVER);
    const { canaryId, concurrency, uncompared } = await shop.sample();
    assert.deepEqual([canaryId, uncompared], ['c1', 5]);
    assert.ok(concurrency > 0);
    assert.deepEqual(await shop.counts('canary'), [6, 2, 6]);
    assert.deepEqual(await shop.counts('stable'), [0, 0, 0]);
    assert.ok(quantileMs(shop.total.canary.latency, 0.1) >= 32);
    assert.deepEqual(await shop.node.proxy.takeTraffic(), []);
    assert.equal((await shop.node.proxy.stats())[0]?.requests, 11);
  });

  it('counts 404s, and a redirect to the same URL as an error', async (t) => {
    const shop = await withCanary(t, ({ url = '' }, response) => {
      const location =
        { '/self?a': url, '/absolute': `http://${HOST}:80${url}`, '/cookie': url }[url] ?? '/';
      const cookie = url === '/cookie' && { 'set-cookie': 'a=1' };
      response.writeHead(url === '/404' ? 404 : 302, { location, ...cookie }).end();
    });
    for (const path of ['/self?a', '/absolute', '/cookie', '/other', '/404'])
      await shop.send({ path });
    await shop.send({ path: '/self?a' }, 'a form');
    const { canary } = await shop.sample();
    assert.deepEqual([canary?.requests, canary?.errors, canary?.notFound], [6, 2, 1]);
  });

  it("counts a task's 400s and successes", async (t) => {
    const shop = await Shop.open(t, program);
    const app: RequestListener = ({ url }, response) =>
      response.writeHead(Number(url?.slice(1))).end();
    shop.node.setTasks(await shop.task('app', app));
    await shop.assign({ isChecked: true });
    await shop.node.proxy.takeChecked();
    for (const path of ['/200', '/304', '/400', '/400', '/400', '/403', '/404'])
      await shop.send({ path });
    const { stable } = await shop.sample();
    assert.deepEqual([stable?.requests, stable?.badRequests, stable?.notFound], [7, 3, 1]);
    const tasks: TaskResponses[] = [];
    await eventually(async () => {
      tasks.push(...(await shop.node.proxy.takeChecked()).flatMap((one) => one.tasks));
      const { requests, badRequests, served } = sumOf(tasks);
      assert.deepEqual([requests, badRequests, served], [7, 3, 2]);
    });
  });

  it('counts gRPC statuses, per version and in an update per task', async (t) => {
    const shop = await Shop.open(t, program, ',protocol=h2c');
    const server = createServer().on('stream', (stream, headers) =>
      stream.respond({ 'grpc-status': headers[':path']?.slice(1) }, { endStream: true }),
    );
    shop.node.setTasks(await shop.task('grpc', server));
    await shop.assign({ isChecked: true });
    await shop.node.proxy.takeChecked();
    for (const code of [0, 5, 12, 13, 14]) await shop.send({ path: `/${code}` });
    const { stable } = await shop.sample();
    assert.deepEqual([stable?.requests, stable?.errors, stable?.notFound], [5, 2, 1]);
    const tasks: TaskResponses[] = [];
    await eventually(async () => {
      tasks.push(...(await shop.node.proxy.takeChecked()).flatMap((one) => one.tasks));
      const { requests, errors, notFound } = sumOf(tasks);
      assert.deepEqual([tasks[0]?.taskId, requests, errors, notFound], ['grpc', 5, 2, 1]);
    });
  });

  it('charges refused connections to the canary, while the old version answers', async (t) => {
    const shop = await Shop.open(t, program);
    shop.node.setTasks(await shop.node.task('old'), marked(taskOn('new', CLOSED_PORT)));
    await shop.assign(splitAt(100));
    assert.equal((await shop.send({}, 'order')).outcome, 'old');
    assert.deepEqual(await shop.outcomes(9), { old: 9 });
    assert.deepEqual(await shop.counts('canary'), [10, 10, 10]);
    assert.deepEqual(await shop.counts('stable'), [0, 0, 0]);
  });

  it('counts the connection errors that a retry hides', async (t) => {
    let attempts = 0;
    const shop = await withCanary(t, ({ socket }, response) =>
      ++attempts % 4 === 0 ? socket.destroy() : response.end('new'),
    );
    assert.deepEqual(await shop.outcomes(10), { new: 10 });
    assert.deepEqual(await shop.counts('canary'), [10, 3, 10]);
  });

  it('counts a timeout and an unanswered POST once', async (t) => {
    const app: RequestListener = ({ method, socket }) => method === 'POST' && socket.destroy();
    const shop = await withCanary(t, app, ',timeout=1s');
    assert.equal((await shop.send()).outcome, '504');
    assert.equal((await shop.send({}, 'order')).outcome, '502');
    await shop.reaches('open', 0);
    assert.deepEqual(await shop.counts('canary'), [2, 2, 0]);
  });

  it('shows a canary that hangs, whether its clients wait or give up', async (t) => {
    const shop = await withCanary(t, () => {});
    const abort = new AbortController();
    for (const body of ['', '', 'order']) shop.send({ signal: abort.signal }, body).catch(() => {});
    const { canary, concurrency } = await shop.reaches('open', 3);
    assert.deepEqual([canary?.requests, canary?.waiting, concurrency], [0, 3, 3]);
    abort.abort();
    await shop.reaches('open', 0);
    assert.deepEqual(await shop.counts('canary'), [3, 3, 0]);
  });

  it('counts WebSockets as open, also those that are older than the policy', async (t) => {
    const shop = await Shop.open(t, program);
    shop.node.setTasks(await shop.task('echo', echoServer('echo')));
    await shop.assign({ isSampled: false });
    const sockets = [await shop.webSocket()];
    assert.deepEqual(await shop.node.proxy.takeTraffic(), []);
    await shop.assign({});
    sockets.push(await shop.webSocket());
    await shop.reload();
    await shop.reaches('open', 2);
    await shop.node.restartDaemon();
    await shop.reaches('open', 2);
    for (const socket of sockets) socket.close();
    await shop.reaches('open', 0);
    assert.deepEqual(await shop.counts('stable'), [1, 0, 0]);
  });

  it('counts each request once across reloads, deleted servers and a daemon restart', async (t) => {
    const shop = await Shop.open(t, program);
    const agent = new Agent({ keepAlive: true });
    await shop.assign({});
    for (const taskId of ['two', 'three']) {
      await shop.outcomes(5, { agent });
      shop.node.setTasks(await shop.node.task(taskId));
      await shop.node.hasServers(taskId);
      await shop.reload();
    }
    await shop.outcomes(5, { agent });
    await eventually(() => assert.equal(shop.node.pids().length, 1));
    assert.deepEqual(await shop.counts('stable'), [15, 0, 15]);
    await shop.node.restartDaemon();
    await shop.sample();
    await shop.outcomes(2);
    assert.deepEqual(await shop.counts('stable'), [17, 0, 17]);
  });
}
