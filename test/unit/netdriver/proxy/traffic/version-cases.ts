import assert from 'node:assert/strict';
import type { RequestListener } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import { createServer as createTlsServer } from 'node:https';
import { it } from 'node:test';
import { parseRoute } from '../../../../../common/edge/routes/parse.ts';
import { targetOf } from '../../../../../common/edge/routes/target.ts';
import type { HostRoute } from '../../../../../proto/gen/swarm/routes.ts';
import { eventually } from '../../../../support/eventually.ts';
import { pemFor } from '../../../../support/route-secrets.ts';
import { route } from '../config/tables.ts';
import { ALWAYS, HOST, marked, Shop, splitAt } from './shop.ts';

const API = { path: '/api/a' };

/** Version 2 has the route `current`, and version 1 had `earlier`. */
function versions(current: string, earlier?: string): Partial<HostRoute> {
  const target = earlier && targetOf(parseRoute(`${HOST}/api:80${earlier}`));
  return {
    route: route(`${HOST}/api:80${current}`).route,
    versions: { current: [2], earlier: target ? [{ target, specVersions: [1] }] : [], oldest: 1 },
  };
}

/** Knows only one path. */
function app(name: string, path: string): RequestListener {
  return ({ url }, response) => response.writeHead(url === path ? 200 : 404).end(name);
}

export function versionCases(program: string): void {
  it('reaches each version with its own protocol, also after a restart of the daemon', async (t) => {
    const shop = await Shop.open(t, program);
    const pem = await pemFor('task.internal');
    const servers = {
      h2c: createHttp2Server(app('new', '/api/a') as never),
      https: createTlsServer({ key: pem, cert: pem }, app('new', '/api/a')),
    };
    const old = await shop.task('old', app('old', '/api/a'));
    for (const [protocol, server] of Object.entries(servers)) {
      const next = { ...(await shop.task(protocol, server)), specVersion: 2 };
      shop.node.isComplete = true;
      // It announces no version, as a task of 0.3.0.
      shop.node.setTasks(old);
      await shop.assign(versions(`,protocol=${protocol}`, ',protocol=http'));
      shop.node.setTasks(old, next);
      await eventually(async () =>
        assert.deepEqual(await shop.outcomes(10, API), { old: 5, new: 5 }),
      );
      shop.node.isComplete = false;
      shop.node.setTasks();
      await shop.node.restartDaemon();
      assert.deepEqual(await shop.outcomes(100, API), { old: 50, new: 50 });
    }
  });

  it('strips the prefix for one version only, and loses no request as tasks come and go', async (t) => {
    const shop = await Shop.open(t, program);
    const old = { ...(await shop.task('old', app('old', '/api/a'))), specVersion: 1 };
    const next = { ...(await shop.task('new', app('new', '/a'))), specVersion: 2 };
    shop.node.setTasks(old);
    await shop.assign(versions(',strip-prefix', ',protocol=http'));
    const seen = new Set<string>();
    for (const tasks of [[old, next], [next], [old], [next], [old, next], [next]]) {
      shop.node.setTasks(...tasks);
      const wanted = tasks.map(({ taskId }) => taskId).sort();
      await eventually(async () => {
        const outcomes = Object.keys(await shop.outcomes(30, API));
        for (const outcome of outcomes) seen.add(outcome);
        assert.deepEqual(outcomes.sort(), wanted);
      });
    }
    assert.deepEqual(seen, new Set(['old', 'new']));
    const { requests } = (await shop.node.proxy.stats())[0]!;
    await shop.assign(versions(',strip-prefix'));
    await shop.send(API);
    await eventually(async () =>
      assert.equal((await shop.node.proxy.stats())[0]?.requests, requests + 1),
    );
  });

  it('splits between versions with different prefixes, and keeps sticky clients', async (t) => {
    const shop = await Shop.open(t, program);
    const old = { ...(await shop.task('old', app('old', '/a'))), specVersion: 1 };
    const next = { ...(await shop.task('new', app('new', '/api/a'))), specVersion: 2 };
    const table = versions(',sticky', ',strip-prefix');
    const visit = async () => {
      const { outcome, headers } = await shop.send(API);
      const cookies = headers['set-cookie'].map((cookie: string) => cookie.split(';')[0]);
      return { outcome, options: { ...API, headers: { cookie: cookies.join('; ') } } };
    };
    shop.node.setTasks(old, marked(next));
    await shop.assign({ ...table, ...splitAt(0) });
    await shop.settlesOn('new', { ...API, ...ALWAYS });
    assert.deepEqual(await shop.outcomes(20, API), { old: 20 });
    shop.node.setTasks(old, next);
    await shop.assign({ ...table, canaryHeader: 'X-Canary' });
    for (const wanted of ['old', 'new']) {
      const { options } = await eventually(async () => {
        const client = await visit();
        assert.equal(client.outcome, wanted);
        return client;
      });
      assert.deepEqual(await shop.outcomes(20, options), { [wanted]: 20 });
    }
  });

  it('holds a request for the stable version of a sleeping canary', async (t) => {
    const shop = await Shop.open(t, program);
    shop.node.setTasks();
    await shop.assign({
      ...versions(',protocol=http', ',strip-prefix'),
      ...splitAt(0),
      holdsRequests: true,
    });
    const reply = shop.send(API);
    await shop.reaches('held', 1);
    shop.node.setTasks({ ...(await shop.task('old', app('old', '/a'))), specVersion: 1 });
    assert.equal((await reply).outcome, 'old');
  });

  it('keeps to a displaced task while its successor is newer than the table', async (t) => {
    const shop = await Shop.open(t, program);
    const old = { ...(await shop.task('old', app('old', '/api/a'))), specVersion: 2 };
    const next = { ...(await shop.task('new', app('new', '/api/a'))), specVersion: 3 };
    shop.node.setTasks({ ...old, isReady: false, isDisplaced: true }, next);
    await shop.assign(versions(''));
    assert.deepEqual(await shop.outcomes(10, API), { old: 10 });
    shop.node.setTasks(next);
    await shop.settlesOn('new', API);
  });
}
