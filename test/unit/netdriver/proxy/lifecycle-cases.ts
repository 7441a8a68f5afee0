import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, existsSync, readFileSync, readlinkSync, rmSync } from 'node:fs';
import { Agent } from 'node:http';
import { connect } from 'node:http2';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { it } from 'node:test';
import { promisify } from 'node:util';
import { fallbackCertificate } from '../../../../netdriver/proxy/fallback-certificate.ts';
import { onEnd, tempDir } from '../../../support/cleanup.ts';
import { eventually } from '../../../support/eventually.ts';
import { route, tableOf } from './config/tables.ts';
import { EntryNode } from './entry-node.ts';

const [X, Y] = [route('x.test:80'), route('y.test:80')];

export function lifecycleCases(program: string): void {
  it('sends old connections to new endpoints, and keeps the counters and logs of old workers', async (t) => {
    const node = await EntryNode.start(t, program);
    const agent = new Agent({ keepAlive: true });
    await node.serve(tableOf([X]));
    assert.equal(await node.get('x.test', { agent, host: '::1' }), 'one');
    await node.restartDaemon();
    await node.serve(tableOf([X, Y]));
    await node.restartDaemon();
    node.setTasks(await node.task('two'));
    await node.hasServers('two');
    assert.equal(node.pids().length, 2);
    assert.equal(await node.get('x.test', { agent, host: '::1' }), 'two');
    await eventually(() => assert.equal(node.pids().length, 1));
    await node.restartDaemon();
    await node.get('x.test');
    await eventually(async () => {
      const [stats] = await node.proxy.stats();
      assert.deepEqual([stats?.requests, stats?.responses['2xx'], stats?.backends], [3, 3, 1]);
    });
    await node.get('y.test');
    const logged: string[] = [];
    for await (const entry of node.proxy.logs(
      { routes: ['x.test'], tail: 9, follow: true },
      t.signal,
    )) {
      if (logged.push(entry.TaskID) === 3) break;
    }
    assert.deepEqual(logged, ['one', 'two', 'two']);
  });

  it('reloads when a library is replaced, also while no daemon runs, but not into a broken program', async (t) => {
    const node = await EntryNode.start(t, program);
    const maps = readFileSync('/proc/self/maps', 'utf8');
    const library = join(await tempDir(t), 'libcanary.so.1');
    const replaceLibrary = () => {
      rmSync(library, { force: true });
      copyFileSync(/\/\S+\/libgcc_s\S+/.exec(maps)?.[0] ?? assert.fail(maps), library);
    };
    replaceLibrary();
    node.install(`export LD_PRELOAD=${library}`);
    await node.serve(tableOf([X]));
    const first = node.currentPid();
    const stream = await node.request('x.test', { path: '/stream' });
    node.install(`touch ${library}.tried; exit 127`);
    replaceLibrary();
    await eventually(() => assert.ok(existsSync(`${library}.tried`)));
    assert.deepEqual([await node.get('x.test'), node.proxy.error()], ['one', undefined]);
    await node.proxy.stop();
    node.install(`export LD_PRELOAD=${library}`);
    await node.restartDaemon();
    await eventually(() => assert.notEqual(node.currentPid(), first));
    assert.equal(await node.get('x.test'), 'one');
    assert.equal(stream.destroyed, false);
  });

  it('serves what needs no key after a reboot without a leader, until it is assigned no routes', async (t) => {
    const node = await EntryNode.start(t, program);
    const routes = [X, route('x.test/admin:80,basic-auth=users'), route('y.test:80,tls=internal')];
    const certificate = fallbackCertificate();
    await node.serve(tableOf(routes, { hosts: { 'y.test': { certificate } } }));
    await node.reboot();
    const file = join(node.runDir, 'routes.json');
    const messages = readFileSync(file, 'utf8').match(/[\w+/]{20,}/g) ?? [];
    const stored = messages.map((text) => Buffer.from(text, 'base64').toString()).join();
    assert.match(stored, /y\.test/);
    assert.doesNotMatch(stored, /PRIVATE KEY|\$5\$/);
    node.proxy.setLeaderState('lost');
    await eventually(async () => assert.equal(await node.get('x.test'), 'one'));
    await node.restartDaemon();
    assert.equal(await node.get('x.test', { path: '/admin', auth: 'ann:secret' }), 503);
    assert.equal(await node.get('y.test'), 308);
    assert.equal(await node.get('x.test', { path: '/.well-known/swarm-health' }), 503);
    await assert.rejects(node.certificate('y.test'), /ECONNREFUSED/);
    await node.serve(tableOf(routes, { hosts: { 'y.test': { certificate } } }));
    assert.equal((await node.certificate('y.test')).trim(), certificate.chainPem.trim());
    node.proxy.setRoutes(undefined);
    await eventually(() => assert.equal(existsSync(file), false));
  });

  it('holds requests without a leader only while a node starts the service', async (t) => {
    const node = await EntryNode.start(t, program);
    const asleep = { isSampled: true, holdsRequests: true };
    node.setTasks();
    await node.serve(
      tableOf([
        { ...X, ...asleep, hasReserve: true },
        { ...route('y.test:80', 'b'), ...asleep },
        { ...route('z.test:80', 'c'), ...asleep, hasReserve: true },
      ]),
    );
    node.wakes.started = new Set(['a']);
    const woken = node.get('x.test');
    const refused = ['y.test', 'z.test'].map((host) => node.request(host));
    node.proxy.setLeaderState('late');
    await eventually(() => assert.deepEqual([...node.wakes.requested].sort(), ['a', 'c']));
    node.proxy.setLeaderState('lost');
    for (const { statusCode, headers } of await Promise.all(refused))
      assert.deepEqual([statusCode, headers['retry-after']], [503, '10']);
    node.setTasks(await node.task('two'));
    assert.equal(await woken, 'two');
    node.proxy.setLeaderState('connected');
    await eventually(() => assert.equal(node.wakes.requested.size, 0));
    assert.equal(readFileSync(`${node.directory.config}/unwakeable`, 'utf8'), '');
  });

  it('fails health checks during a shutdown, and keeps serving', async (t) => {
    const node = await EntryNode.start(t, program);
    const health = () => node.get('10.0.0.1', { path: '/.well-known/swarm-health' });
    await node.serve(tableOf([X]));
    assert.equal(await health(), 'ok\n');
    node.proxy.failHealthChecks();
    await eventually(async () => assert.equal(await health(), 503));
    await node.serve(tableOf([X, Y]));
    assert.deepEqual([await health(), await node.get('y.test')], [503, 'one']);
  });

  it("lists a host's requests that matched no route with that host only", async (t) => {
    const node = await EntryNode.start(t, program);
    await node.serve(tableOf([route('*.test/a:80'), route('y.test/a:80')]));
    for (const host of ['y.test', 'other', 'x.test']) assert.equal(await node.get(host), 404);
    const query = { routes: ['*.test/a'], hosts: ['*.test'], tail: 9, follow: true };
    for await (const { Host, Reason } of node.proxy.logs(query, t.signal))
      return assert.deepEqual([Host, Reason], ['x.test', 'no-route']);
    assert.fail('the log ended');
  });

  it('answers on an HTTP/2 connection after a reload, and then closes it', async (t) => {
    const node = await EntryNode.start(t, program);
    await node.serve(tableOf([X]));
    const session = connect('https://127.0.0.1', {
      servername: 'x.test',
      rejectUnauthorized: false,
    });
    const get = (): Promise<string> => text(session.request({ ':authority': 'x.test' }));
    assert.equal(await get(), 'one');
    await node.serve(tableOf([X, Y]));
    assert.equal(await get(), 'one');
    await eventually(() => assert.equal(node.pids().length, 1));
  });

  it('applies the current routes to connections that predate several reloads', async (t) => {
    const node = await EntryNode.start(t, program);
    const hosts = ['x.test', 'y.test', 'z.test'];
    const agent = new Agent({ keepAlive: true });
    const answers = () => Promise.all(hosts.map((host) => node.get(host, { agent })));
    await node.serve(tableOf([X, Y]));
    assert.deepEqual(await answers(), ['one', 'one', 404]);
    await node.serve(tableOf([X]));
    await node.serve(tableOf([route('x.test:80,allow=192.0.2.1'), route('z.test:80')]));
    assert.deepEqual(await answers(), [403, 404, 'one']);
  });

  it('keeps old workers if the current one died while no daemon ran', async (t) => {
    const node = await EntryNode.start(t, program);
    await node.serve(tableOf([X]));
    const old = node.currentPid();
    await node.request('x.test', { path: '/stream' });
    await node.serve(tableOf([X, Y]));
    await node.proxy.stop();
    await node.directory.removeWorker('2');
    await node.restartDaemon();
    await eventually(async () => assert.equal(await node.get('y.test'), 'one'));
    assert.equal(node.pids()[0], old);
  });

  it('closes the idle connections of a draining task, and leaves its request open', async (t) => {
    const node = await EntryNode.start(t, program);
    await node.serve(tableOf([X]));
    const task = await node.task('two');
    node.setTasks(task);
    await node.hasServers('two');
    const stream = await node.request('x.test', { path: '/stream' });
    const agent = new Agent({ keepAlive: true });
    await Promise.all(Array.from({ length: 8 }, () => node.get('x.test', { agent })));
    node.setTasks({ ...task, isReady: false });
    await eventually(async () => assert.equal(await node.get('x.test', { agent }), 503));
    const connections = promisify(task.server.getConnections.bind(task.server));
    await eventually(async () => assert.equal(await connections(), 1));
    assert.equal(stream.destroyed, false);
    node.setTasks(task);
    await eventually(async () => assert.equal(await node.get('x.test'), 'two'));
  });

  it('keeps adopted servers until gossip is complete, also if HAProxy is killed', async (t) => {
    const node = await EntryNode.start(t, program);
    await node.serve(tableOf([X]));
    const pid = node.currentPid();
    node.isComplete = false;
    await node.restartDaemon();
    const two = await node.task('two');
    node.setTasks(two);
    await node.hasServers('one', 'two');
    assert.deepEqual(node.pids(), [pid]);
    process.kill(pid, 'SIGKILL');
    await eventually(() => assert.notEqual(node.pids()[0] ?? pid, pid));
    await node.hasServers('one', 'two');
    await eventually(() => assert.deepEqual(node.proxy.status(), { isUp: true, reloads: 1 }));
    node.isComplete = true;
    node.setTasks(two);
    await node.hasServers('two');
  });

  it('adds and replaces a certificate without a reload, and reloads for a large one', async (t) => {
    const node = await EntryNode.start(t, program);
    await node.serve(tableOf([X]));
    const pid = node.currentPid();
    for (const length of [1, 1, 50]) {
      const { chainPem, keyPem } = fallbackCertificate();
      const certificate = { keyPem, chainPem: chainPem.repeat(length) };
      node.proxy.setRoutes(tableOf([X], { hosts: { 'x.test': { certificate } } }));
      await eventually(async () => assert.equal(await node.certificate('x.test'), chainPem));
      await eventually(() => assert.equal(node.pids().includes(pid), length === 1));
    }
  });

  it('reports a missing program and a busy port, and recovers', async (t) => {
    const node = await EntryNode.start(t, program, { isInstalled: false });
    const other = spawn(process.execPath, [
      '-e',
      "require('net').createServer().listen(8080, console.log)",
    ]);
    onEnd(t, () => other.kill());
    await once(other.stdout, 'data');
    node.proxy.setRoutes(tableOf([X]));
    await eventually(() => assert.match(node.proxy.error() ?? '', /apt install haproxy/));
    node.install();
    await eventually(() => assert.equal(node.proxy.error(), undefined));
    await node.serve(tableOf([X, Y], { listeners: { httpPort: 8080 } }));
    const busy = new RegExp(`port 8080: .*pid ${other.pid}.*--http-port 9080`);
    await eventually(() => assert.match(node.proxy.error() ?? '', busy));
    assert.equal(await node.get('y.test'), 'one');
    process.kill(node.currentPid(), 'SIGKILL');
    await eventually(() => assert.deepEqual(node.proxy.status(), { isUp: true, reloads: 2 }));
    assert.equal(await node.get('y.test'), 'one');
    other.kill();
    await eventually(() => assert.equal(node.proxy.error(), undefined));
    assert.equal(await node.get('y.test', { port: 8080 }), 'one');
    await eventually(() =>
      assert.rejects(node.get('y.test', { signal: AbortSignal.timeout(1000) }), /ECONNREFUSED/),
    );
  });

  it('isolates a route that HAProxy refuses', async (t) => {
    const node = await EntryNode.start(t, program);
    node.install(`[ "$1" = -v ] || sed -i 's/cookie canary/canary/' "$2"`);
    await node.serve(tableOf([X, route('x.test/bad:80,sticky=canary'), Y]));
    const answers = [node.get('x.test'), node.get('x.test', { path: '/bad' }), node.get('y.test')];
    assert.deepEqual(await Promise.all(answers), ['one', 503, 'one']);
    const errors = (await node.proxy.stats()).flatMap((stats) =>
      stats.error ? `${stats.route}: ${stats.error}` : [],
    );
    assert.match(errors.join('\n'), /^x.test\/bad: HAProxy refuses .*unknown keyword 'canary'.*$/);
    assert.deepEqual(
      node.proxy.refusedRoutes().map(({ name, error }) => `${name}: ${error}`),
      errors,
    );
    assert.equal(node.proxy.error(), undefined);
  });

  it('moves to a recreated namespace, and leaves nothing without routes', async (t) => {
    const node = await EntryNode.start(t, program);
    await node.serve(tableOf([X]));
    const holder = spawn('unshare', ['--net', 'sh', '-c', 'echo; exec cat']);
    onEnd(t, () => holder.kill());
    await once(holder.stdout, 'data');
    node.namespace = `/proc/${holder.pid}/ns/net`;
    const namespaces = (): string[] =>
      node.pids().map((pid) => readlinkSync(`/proc/${pid}/ns/net`));
    await eventually(() => assert.deepEqual(namespaces(), [readlinkSync(node.namespace)]));
    assert.equal(await node.get('y.test'), 404);
    node.proxy.setRoutes(undefined);
    await eventually(() => assert.equal(node.directory.exists(), false));
    await assert.rejects(node.get('y.test'), /ECONNREFUSED/);
    await node.serve(tableOf([X]));
  });
}
