import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once, setMaxListeners } from 'node:events';
import { Agent } from 'node:http';
import http2 from 'node:http2';
import { text } from 'node:stream/consumers';
import { it, type TestContext } from 'node:test';
import { ROUTE_LIMITS } from '../../../../../common/limits/routes.ts';
import { onEnd } from '../../../../support/cleanup.ts';
import { assertEchoes, echoServer } from '../config/site.ts';
import { HOST, marked, Shop, splitAt, taskOn } from './shop.ts';

/** Serves one request at a time, with a listen backlog of 5. */
const SLOW_SERVER = `
import http.server, time
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        size = len(self.rfile.read(int(self.headers.get('content-length', 0))))
        time.sleep(0.02)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b'%d' % size)
    do_POST = do_GET
server = http.server.HTTPServer(('127.0.0.1', 8000), Handler)
print(flush=True)
server.serve_forever()
`;

function postByHttp2(t: TestContext, body: Buffer): Promise<string> {
  const session = http2.connect('https://127.0.0.1', { rejectUnauthorized: false });
  onEnd(t, () => session.destroy());
  return text(session.request({ ':authority': HOST, ':method': 'POST' }).end(body));
}

export function holdingCases(program: string): void {
  async function asleep(t: TestContext, options = ''): Promise<Shop> {
    const shop = await Shop.open(t, program, options);
    shop.node.setTasks();
    await shop.assign({ holdsRequests: true });
    return shop;
  }

  for (const options of ['', ',sticky,max-body=64m']) {
    it(`holds uploads, HTTP/2 and WebSockets through a reload and a restart${options}`, async (t) => {
      const shop = await asleep(t, options);
      const body = Buffer.alloc(8 << 20);
      const noticed = new Promise<void>((resolve) => shop.node.proxy.onHeld(resolve));
      const replies = Promise.all([shop.send({}, body), postByHttp2(t, body), shop.webSocket()]);
      await noticed;
      await shop.reaches('held', 3);
      await shop.reload();
      await shop.node.restartDaemon();
      const task = await shop.task('echo', echoServer('echo'));
      shop.node.setTasks({ ...task, isStarting: true });
      assert.equal((await shop.reaches('held', 3)).open, 3);
      shop.node.setTasks(task);
      const [{ outcome, cookie }, h2, socket] = await replies;
      for (const seen of [outcome, h2]) assert.equal(JSON.parse(seen).bytes, body.length);
      await assertEchoes(socket);
      assert.equal((await shop.reaches('open', 1)).held, 0);
      assert.deepEqual(await shop.counts('stable'), [3, 0, 2]);
      const direct = await shop.send({}, body);
      assert.equal(cookie, direct.cookie);
      assert.deepEqual(JSON.parse(outcome), JSON.parse(direct.outcome));
    });
  }

  it('holds a request that an old worker relays', async (t) => {
    const shop = await asleep(t);
    const agent = new Agent({ keepAlive: true });
    await shop.send({ agent, headers: { host: 'unknown.test' } });
    await shop.reload();
    const task = await shop.task('echo', echoServer('echo'));
    shop.node.proxy.onHeld(() => shop.node.setTasks(task));
    const { outcome } = await shop.send({ agent }, 'order');
    assert.equal(JSON.parse(outcome).bytes, 5, outcome);
    const direct = await shop.send({ agent }, 'order');
    assert.deepEqual(JSON.parse(outcome), JSON.parse(direct.outcome));
  });

  it('holds for an h2c task, and releases to a canary', async (t) => {
    const shop = await asleep(t, ',protocol=h2c');
    await shop.assign({ holdsRequests: true, ...splitAt(10) });
    const reply = postByHttp2(t, Buffer.from('call'));
    await shop.reaches('held', 1);
    const server = http2.createServer((request, response) => request.pipe(response));
    shop.node.setTasks(marked(await shop.task('new', server)));
    assert.equal(await reply, 'call');
  });

  it('does not wake for refused requests, redirects and ACME challenges', async (t) => {
    const refusals = { 'allow=192.0.2.0/24': '403', 'basic-auth=users': '401', 'tls=acme': '308' };
    for (const [option, status] of Object.entries(refusals)) {
      const shop = await asleep(t, `,${option}`);
      shop.node.proxy.onHeld(() => assert.fail('woken'));
      assert.equal((await shop.send()).outcome, status);
      const { outcome } = await shop.send({ path: '/.well-known/acme-challenge/token' });
      assert.equal(outcome, 'token.thumb-print');
      assert.deepEqual(await shop.node.proxy.takeTraffic(), []);
      await shop.node.proxy.clear();
    }
  });

  it('holds a request for a task that stopped before gossip told', async (t) => {
    const shop = await Shop.open(t, program);
    const last = await shop.node.task('last');
    shop.node.setTasks(last);
    await shop.assign({ holdsRequests: true });
    last.server.close();
    const reply = shop.send({}, 'order');
    await shop.reaches('held', 1);
    shop.node.setTasks();
    await shop.node.hasServers();
    shop.node.setTasks(await shop.node.task('next'));
    assert.equal((await reply).outcome, 'next');
  });

  it('keeps holding if the task goes during the release', async (t) => {
    const shop = await asleep(t);
    const replies = Array.from({ length: 200 }, async () => (await shop.send({}, 'order')).outcome);
    await shop.reaches('held', 200);
    shop.node.setTasks(await shop.node.task('first'));
    await Promise.race(replies);
    shop.node.setTasks();
    await shop.node.hasServers();
    shop.node.setTasks(await shop.node.task('second'));
    for (const outcome of await Promise.all(replies)) assert.match(outcome, /first|second/);
  });

  it('releases 200 requests to a slow task with a small listen backlog', async (t) => {
    const shop = await asleep(t);
    const bodies = Array.from({ length: 200 }, (_, index) => 'x'.repeat((index % 2) * 100_000));
    const replies = Promise.all(bodies.map((body) => shop.send({}, body)));
    await shop.reaches('held', 200);
    const task = spawn('python3', ['-c', SLOW_SERVER], { stdio: ['ignore', 'pipe', 'ignore'] });
    onEnd(t, () => void task.kill());
    await once(task.stdout, 'data');
    shop.node.setTasks(taskOn('slow', 8000));
    assert.deepEqual(
      (await replies).map(({ outcome }) => outcome),
      bodies.map(({ length }) => String(length)),
    );
  });

  it('refuses requests above the limit, and forgets those whose clients leave', async (t) => {
    const shop = await asleep(t);
    const abort = new AbortController();
    const { max } = ROUTE_LIMITS.heldPerService;
    setMaxListeners(0, abort.signal);
    for (let sent = 0; sent < max; sent++) shop.send({ signal: abort.signal }).catch(() => {});
    await shop.reaches('held', max);
    const { outcome, headers } = await shop.send();
    assert.deepEqual([outcome, headers['retry-after']], ['503', '10']);
    abort.abort();
    await shop.reaches('open', 0);
  });

  it("answers 503 after the hold time, not 504 after the route's timeout", async (t) => {
    const shop = await Shop.open(t, program, ',timeout=1s');
    const script = shop.node.directory.path('config/hold.lua');
    shop.node.install(`sed -i s/${ROUTE_LIMITS.holdTime.max}000/1500/ ${script} 2>/dev/null`);
    shop.node.setTasks();
    await shop.assign({ holdsRequests: true });
    const { outcome, headers } = await shop.send({}, 'order');
    assert.deepEqual([outcome, headers['retry-after']], ['503', '10']);
    assert.deepEqual(await shop.counts('stable'), [1, 1, 1]);
  });
}
