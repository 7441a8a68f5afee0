import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import fastify from 'fastify';
import type { AuditPage, AuditRecord } from '../../../../common/api/access/audit.ts';
import type { Caller } from '../../../../common/api/access/roles.ts';
import { readJsonLines } from '../../../../common/async/json-lines.ts';
import { silentLogger } from '../../../../common/log/logger.ts';
import { setCaller } from '../../../../swarmd/api/access/caller.ts';
import { emptyApp, ROUTE_GROUPS } from '../../../../swarmd/api/app.ts';
import { auditRequests } from '../../../../swarmd/api/audit/hook.ts';
import type { ApiComponents } from '../../../../swarmd/api/components.ts';
import { Listener, type RequestListener } from '../../../../swarmd/api/index.ts';
import { ROUTES as CLUSTER_ROUTES } from '../../../../swarmd/cluster-api/index.ts';
import type { ClusterRouteComponents } from '../../../../swarmd/node-rpc/call-route.ts';
import { onEnd, tempDir } from '../../../support/cleanup.ts';
import { HurriedClock } from '../../../support/hurried-clock.ts';
import { answered } from '../api/served.ts';
import { call, create } from '../cluster-api/calls.ts';
import { type TestCluster, testCluster } from '../cluster-api/cluster.ts';
import { testLog } from './log.ts';

const CANARY = 'canary-7f3a';
const SERVICE = {
  Name: 'web',
  Labels: { note: CANARY, 'com.docker.stack.namespace': 'shop' },
  TaskTemplate: { ContainerSpec: { Image: 'web:1', Env: [`A=${CANARY}`] } },
};
/** POST routes that change nothing. */
const UNRECORDED =
  /\/(resize|wait|auth|tunnel|image-lease)$|^\/services\/.*plan$|^\/stacks\/.*\/files$/;

async function audited(t: TestContext) {
  const [own, worker] = [await testLog(t), await testLog(t, { hostname: 'host2' })];
  const clock = new HurriedClock();
  const logs = { manager: own.audit, worker: worker.audit };
  const cluster = await testCluster(t, clock, logs);
  const socketOf = async (route: RequestListener): Promise<TestCluster> => {
    const socketPath = join(await tempDir(t), 'api.sock');
    const listener = new Listener(route, { kind: 'unix', path: socketPath });
    await listener.start();
    onEnd(t, () => listener.stop());
    return { ...cluster, socketPath };
  };
  const as = (caller: Caller, { app } = cluster.manager) =>
    socketOf((request, response) => {
      setCaller(request, caller);
      app.routing(request, response);
    });
  return { as, clock, cluster, own, worker };
}

const ADMIN: Caller = { Name: 'ann', Role: 'admin', Via: 'token' };

function summary({
  User,
  Action,
  Object: name,
  Outcome,
  Error: code,
  Detail,
}: AuditRecord): string {
  return [User, Action, name, Outcome, code, Detail].filter(Boolean).join(' ');
}

/** The method and a path of each route that is not a read. */
function changingRoutes(register: (app: ReturnType<typeof emptyApp>) => void): [string, string][] {
  const app = emptyApp(silentLogger);
  const found: [string, string][] = [];
  app.addHook('onRoute', ({ method, url }) => {
    for (const verb of [method].flat()) {
      if (!['POST', 'PUT', 'DELETE'].includes(verb) || UNRECORDED.test(url)) continue;
      const tail = url.startsWith('/exec') || url.startsWith('/cont') ? 'start' : 'tag';
      const wildcard = verb === 'POST' ? (url.includes(':') ? tail : `x/${tail}`) : 'x';
      found.push([verb, url.replace(/:\w+/g, 'x').replace('*', wildcard)]);
    }
  });
  register(app);
  return found;
}

test('every changing route of both APIs leaves exactly one record', async (t) => {
  const { as, cluster, own, worker } = await audited(t);
  const components = { node: cluster.manager.node } as unknown as ApiComponents &
    ClusterRouteComponents;
  const routes = changingRoutes((app) => {
    for (const group of ROUTE_GROUPS) group(app, components);
  });
  const clusterRoutes = changingRoutes((app) => {
    for (const group of CLUSTER_ROUTES) group(app, components);
  });
  assert.ok(routes.length > 60 && clusterRoutes.length > 15, 'the routes were found');
  const walks = [
    [await as(ADMIN), routes],
    [cluster, [...routes, ...clusterRoutes]],
  ] as const;
  for (const [socket, walked] of walks) {
    for (const [method, path] of walked) {
      const before = own.logged.length;
      const body = {
        Cmd: [{ toString: 1 }],
        Data: CANARY,
        Env: CANARY,
        Password: CANARY,
        TaskTemplate: CANARY,
      };
      await call(
        socket,
        method,
        `${path}?buildargs=${CANARY}&version=${CANARY}`,
        method === 'DELETE' ? undefined : body,
      );
      // A later request, since a streamed response is recorded when it closes.
      await call(socket, 'GET', '/_ping');
      assert.equal(own.logged.length - before, 1, `${method} ${path}`);
    }
  }
  assert.deepEqual(worker.logged, []);
  assert.doesNotMatch(JSON.stringify([await own.records(), own.logged]), new RegExp(CANARY));
});

test('records have the caller, the name and what changed, and no secret', async (t) => {
  const { as, own } = await audited(t);
  const ann = await as(ADMIN);
  const { ID } = (await call(ann, 'POST', '/services/create', SERVICE)).json;
  const { Spec, Version } = (await call(ann, 'GET', `/services/${ID}`)).json;
  const scaled = { ...Spec, Mode: { Replicated: { Replicas: 5 } } };
  await call(ann, 'POST', `/services/${ID}/update?version=${Version.Index}`, scaled);
  await call(ann, 'DELETE', `/services/${ID}`);
  await call(ann, 'POST', '/secrets/create', { Name: 'db', Data: btoa(CANARY) });
  const quoting = await call(ann, 'POST', `/build?buildargs=${CANARY}&t=app:1`);
  assert.match(quoting.text, new RegExp(CANARY));
  await call(
    ann,
    'POST',
    `/images/create?fromSrc=https://me:${CANARY}@files.invalid/&repo=r&changes=x`,
  );
  const records = await own.records();
  assert.deepEqual(records.slice(0, 5).map(summary), [
    'ann service.create web ok image web:1',
    'ann service.update web ok scale 1 → 5',
    'ann service.remove web ok',
    'ann secret.create db ok',
    'ann build.run app:1 failed SWM_INVALID_ARGUMENT',
  ]);
  const { From, Role, Stack, Via } = records[2] as AuditRecord;
  assert.deepEqual(
    [From, Role, Stack, Via],
    [`uid=${process.getuid?.()}`, 'admin', 'shop', 'token'],
  );
  assert.doesNotMatch(
    JSON.stringify([records, own.logged]),
    new RegExp(`${CANARY}|${btoa(CANARY)}`),
  );
});

test('sensitive reads and refusals are recorded, other reads are not', async (t) => {
  const { as, own } = await audited(t);
  const [ann, vic] = [await as(ADMIN), await as({ Name: 'vic', Role: 'viewer', Via: 'token' })];
  await create(ann, 'box');
  const paths = [
    '/services',
    '/swarm',
    '/swarm/unlockkey',
    '/containers/box/archive?path=/etc',
    '/audit',
  ];
  for (const socket of [ann, vic]) for (const path of paths) await call(socket, 'GET', path);
  await call(vic, 'DELETE', '/containers/box');
  assert.deepEqual((await own.records()).slice(1).map(summary), [
    'ann swarm.inspect ok join tokens',
    'ann swarm.unlock-key ok',
    'ann container.copy-from box ok /etc',
    'vic swarm.unlock-key refused SWM_PERMISSION_DENIED',
    'vic container.copy-from box refused SWM_PERMISSION_DENIED /etc',
    'vic audit.list refused SWM_PERMISSION_DENIED',
    'vic container.remove box refused SWM_PERMISSION_DENIED',
  ]);
});

test('an error after status 200 is a failure, also through the cluster API', async (t) => {
  const { as, cluster, own } = await audited(t);
  for (const [i, socket] of [await as(ADMIN), cluster].entries()) {
    const { status } = await call(socket, 'POST', '/images/create?fromImage=broken&tag=1');
    assert.equal(status, 200);
    assert.match(summary(await own.nth(i + 1)), / image.pull broken:1 failed SWM_/);
  }
});

test('a proxied exec is recorded by the manager alone, as soon as it starts', async (t) => {
  const { cluster, own, worker } = await audited(t);
  const { Id: container } = (await create(cluster, 'host2/box')).json;
  await call(cluster, 'POST', `/containers/${container}/start`);
  const exec = { Cmd: ['cat', CANARY], Env: [`A=${CANARY}`], AttachStdin: true };
  const { Id } = (await call(cluster, 'POST', `/containers/${container}/exec`, exec)).json;
  const request = http.request({
    socketPath: cluster.socketPath,
    method: 'POST',
    path: `/exec/${Id}/start`,
    headers: { connection: 'Upgrade', upgrade: 'tcp' },
  });
  const [, stream] = await once(request.end(), 'upgrade');
  const records = await own.records();
  stream.destroy();
  assert.deepEqual(records.map(summary), [
    'root container.create host2/box ok image alpine',
    'root container.start host2/box ok',
    'root container.exec host2/box ok cat ***',
    'root exec.start host2/box ok cat ***',
  ]);
  assert.deepEqual(worker.logged, []);
});

test('a client that disconnects does not hide its change', async (t) => {
  const { as, cluster, own } = await audited(t);
  const { socketPath } = await as(ADMIN);
  await create(cluster, 'host1/box');
  const request = http.request({ socketPath, method: 'POST', path: '/containers/box/pause' });
  request.on('error', () => undefined);
  const closed = new Promise((resolve) => {
    cluster.manager.app.routing = ((routing) => (incoming, response) => {
      response.once('close', resolve);
      routing(incoming, response);
    })(cluster.manager.app.routing);
  });
  cluster.manager.node.engine.pause = async () => {
    request.destroy();
    await closed;
  };
  request.end();
  assert.equal(summary(await own.nth(2)), 'ann container.pause box ok');
});

test('a dashboard login that its client ends has succeeded', async (t) => {
  const { audit, nth } = await testLog(t);
  const app = fastify();
  auditRequests(app, { audit, clock: new HurriedClock(), node: {} as ApiComponents['node'] });
  app.post('/dashboard/logins', (_request, reply) => void reply.hijack().raw.write('{}\n'));
  const socketPath = join(await tempDir(t), 'api.sock');
  await app.listen({ path: socketPath });
  onEnd(t, () => app.close());
  const request = http.request({ socketPath, method: 'POST', path: '/dashboard/logins' }).end();
  await once(request, 'response');
  request.destroy();
  assert.equal((await nth(1)).Outcome, 'ok');
});

test("a manager merges the nodes' records, follows them, and names a missing node", async (t) => {
  const { as, clock, cluster } = await audited(t);
  const onWorker = await as(ADMIN, cluster.worker);
  await call(onWorker, 'POST', '/volumes/create', { Name: 'first' });
  await call(cluster, 'POST', '/secrets/create', { Name: 'second', Data: 'eA==' });
  const request = http.request({ socketPath: cluster.socketPath, path: '/audit?follow=1' }).end();
  const pages = readJsonLines<AuditPage>(await answered(request));
  const next = async () => {
    const { Records, Warnings } = (await pages.next()).value as AuditPage;
    return [
      ...Records.map((r) => `${r.Node} ${r.Object}`),
      ...Warnings.map((w) => `missing ${w.Node}`),
    ];
  };
  assert.deepEqual(await next(), ['host2 first', 'host1 second']);
  await call(onWorker, 'DELETE', '/volumes/first');
  assert.equal(clock.expire(1_000), true);
  assert.deepEqual(await next(), ['host2 first']);
  cluster.cut();
  assert.equal(clock.expire(1_000), true);
  assert.deepEqual(await next(), ['missing host2']);
  await pages.return(undefined);
});

test('a bad query is refused with its reason', async (t) => {
  const { cluster } = await audited(t);
  const reasons = {
    'limit=5001': /over the limit of 5000/,
    'limit=-1': /negative/,
    'since=soon': /time or duration/,
    'filters={"outcome":["good"]}': /good/,
    'filters={"colour":["red"]}': /invalid filter/,
  };
  for (const [query, reason] of Object.entries(reasons)) {
    const { json, status } = await call(cluster, 'GET', `/audit?${encodeURI(query)}`);
    assert.equal(status, 400);
    assert.match(json.message, reason);
  }
});
