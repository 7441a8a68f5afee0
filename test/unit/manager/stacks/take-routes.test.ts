import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { parseRoutes } from '../../../../common/edge/routes/parse.ts';
import { ROUTES_LABEL } from '../../../../common/edge/routes/route.ts';
import { withRoutes } from '../../../../manager/admission/routes/derive.ts';
import { findByName } from '../../../../manager/admission/stack/specs.ts';
import { claimsOfHost, routesOf } from '../../../../manager/model/routes/hosts.ts';
import { nameOf } from '../../../../manager/model/specs/specs.ts';
import { findStack, isUnderWay } from '../../../../manager/model/specs/stack-content.ts';
import { isRunnable, isRunning } from '../../../../manager/model/tasks/tasks.ts';
import { withStandIns } from '../../../../manager/nodes/dispatcher/routes/stand-ins.ts';
import { virtualHostOf } from '../../../../manager/nodes/dispatcher/routes/virtual-host.ts';
import { UpdateServiceRequest_Rollback as Rollback } from '../../../../proto/gen/swarm/control.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import type { RequestOrigin } from '../../../../proto/gen/swarm/origin.ts';
import type { ServiceSpec } from '../../../../proto/gen/swarm/specs.ts';
import { stackChangeToApi } from '../../../../swarmd/api/convert/stacks/stack-changes.ts';
import { StackBench } from './bench.ts';
import { deployer } from './limits/fixture.ts';
import { type DeployInit, deployOf, service } from './models.ts';

const X = 'x.test:80,tls=off';
const TAKE = { takesRoutes: true };

function web(stack: string, label: string, image = 'web', key = 'web') {
  const labels = label ? { [ROUTES_LABEL]: label } : {};
  const annotations = { name: `${stack}_${key}`, labels };
  return service(key, { image, networks: [], spec: { annotations } });
}

/** Stack `old` serves `label`. `gaps` counts the commits after which a route of x.test had no running task. */
async function start(t: TestContext, label = X) {
  const bench = await StackBench.start(t, 1);
  const { plane } = bench;
  const { store, control } = plane;
  const stored = (name: string) => store.view((tx) => findByName(tx, 'service', name)) as Service;
  const tasksOf = (serviceId: string) =>
    store
      .view((tx) => tx.find('task', { serviceId }))
      .filter((task) => isRunnable(task) && isRunning(task));
  const table = () =>
    store.view((tx) => {
      const message = virtualHostOf(tx, 'x.test');
      return message ? withStandIns(tx, message).routes : [];
    });
  const idle = async () => {
    const end = plane.clock.now() + 30_000;
    await bench.until(() => plane.clock.now() > end);
  };
  const settled = async (name: string) => {
    await bench.until(() => !store.view((tx) => isUnderWay(findStack(tx, name))));
    await idle();
  };
  const submit = (
    name: string,
    services: ReturnType<typeof web>[],
    init: DeployInit = {},
    origin?: RequestOrigin,
  ) => {
    const request = deployOf(services, { name, model: { networks: [] }, ...init });
    return plane.during(control.deployStack(request, origin));
  };
  const deploy = async (...args: Parameters<typeof submit>) => {
    const plan = await submit(...args);
    await settled(args[0]);
    return plan;
  };
  await deploy('old', [web('old', label, 'v1')]);
  await deploy('old', [web('old', label)]);
  const world = {
    gaps: 0,
    plane,
    stored,
    table,
    idle,
    submit,
    deploy,
    taskIds: (name: string) => tasksOf(stored(name).id).map(({ id }) => id),
    served: () => table().map(({ route, serviceName }) => `${route?.path} ${serviceName}`),
    claimants: () =>
      store.view((tx) => claimsOfHost(tx, 'x.test')).map((one) => nameOf(one.service.spec)),
    async rollBack(name: string, origin?: RequestOrigin) {
      const plan = await plane.during(control.rollbackStack({ name }, origin));
      await settled(name);
      return plan;
    },
    async update(name: string, spec: ServiceSpec | 'rollback', more = {}) {
      const { id: serviceId, meta, spec: current } = stored(name);
      const change =
        spec === 'rollback'
          ? { spec: current, rollback: Rollback.PREVIOUS }
          : { spec, rollback: Rollback.NONE };
      await plane.during(
        control.updateService({ serviceId, version: meta?.version, ...change, ...more }),
      );
      await idle();
    },
  };
  store.subscribe(() => {
    const isServed = table().every(({ serviceId }) => tasksOf(serviceId).length > 0);
    if (!isServed || (label.startsWith('x') && table().length === 0)) world.gaps++;
  });
  return world;
}

test('a stack takes a route without a gap, and the former holder keeps its tasks', async (t) => {
  const world = await start(t);
  const tasks = world.taskIds('old_web');
  await assert.rejects(world.submit('new', [web('new', X)]), {
    message: /in use by service old_web/,
    hint: /--take-routes/,
  });
  const plan = await world.deploy('new', [web('new', X)], TAKE);
  assert.deepEqual(plan.changes.map(stackChangeToApi)[0]?.Fields?.at(-1), {
    Path: 'Route[x.test].Service',
    From: 'old_web',
    To: 'new_web',
  });
  assert.deepEqual(world.claimants(), ['new_web']);
  await assert.rejects(world.submit('old', [web('old', X)]), /new_web, which took it from old_web/);
  await world.update('old_web', world.stored('old_web').spec as ServiceSpec);
  assert.deepEqual((await world.deploy('old', [web('old', '')])).changes, []);
  assert.deepEqual([world.taskIds('old_web'), world.gaps], [tasks, 0]);
});

test("the former holder's rollbacks succeed, and leave the route where it is", async (t) => {
  const world = await start(t);
  await world.deploy('new', [web('new', X)], TAKE);
  await world.update('old_web', 'rollback');
  const { warnings } = await world.rollBack('old', deployer('old'));
  assert.match(warnings.join(), /route x.test stays with service new_web/);
  assert.deepEqual(routesOf(world.stored('old_web').spec), []);
  assert.deepEqual([world.claimants(), world.gaps], [['new_web'], 0]);
});

test('the holder serves while any service of the new stack fails', async (t) => {
  const world = await start(t);
  const broken = [web('new', X), web('new', '', 'crash', 'worker')];
  await world.deploy('new', broken, TAKE);
  assert.deepEqual(world.served(), ['/ old_web']);
  await world.deploy('new', [web('new', X)], { prune: true });
  assert.deepEqual([world.claimants(), world.gaps], [['new_web'], 0]);
});

test('a successor that answers with errors gets the route once it recovers, from any leader', async (t) => {
  const world = await start(t);
  const { plane } = world;
  const [task] = plane.store
    .view((tx) => tx.find('task', { serviceId: world.stored('old_web').id }))
    .filter(isRunnable);
  const isHolder = (address: string) =>
    task?.networks.some(({ addresses }) => addresses[0]?.startsWith(`${address}/`));
  plane.sendProbe = async ({ address }) => ({ status: isHolder(address) ? 200 : 500 });
  await world.deploy('new', [web('new', X)], TAKE);
  await world.idle();
  assert.deepEqual(world.served(), ['/ old_web']);
  const [claim] = world.stored('new_web').routeClaims?.claims ?? [];
  assert.equal(
    claim?.handoverFailure,
    'a request to x.test got 500 from the new version for 30s, and 200 from the old one',
  );
  await plane.newLeader();
  plane.sendProbe = async ({ address }) => ({ status: isHolder(address) ? 200 : 404 });
  await world.idle();
  assert.deepEqual(world.served(), ['/ old_web']);
  plane.sendProbe = async () => ({ status: 404 });
  await world.idle();
  assert.deepEqual([world.claimants(), world.gaps], [['new_web'], 0]);
});

test('a rollback of the successor is refused until the route is handed back', async (t) => {
  const world = await start(t);
  await world.deploy('new', [web('new', '')]);
  await world.deploy('new', [web('new', X)], TAKE);
  const refusal =
    /would leave route x.test without a service: new_web took it from service old_web/;
  await assert.rejects(world.rollBack('new'), refusal);
  await assert.rejects(world.update('new_web', 'rollback'), refusal);
  const spec = world.stored('old_web').spec as ServiceSpec;
  const labels = { ...spec.annotations?.labels, [ROUTES_LABEL]: X };
  await world.update('old_web', { ...spec, annotations: { ...spec.annotations!, labels } }, TAKE);
  await world.rollBack('new');
  assert.deepEqual([world.claimants(), world.gaps], [['old_web'], 0]);
});

test('a deployer needs both stacks, and no domain grant', async (t) => {
  const world = await start(t);
  const take = (origin: RequestOrigin) => world.deploy('new', [web('new', X)], TAKE, origin);
  await assert.rejects(take(deployer('new')), /host x.test belongs to stack old/);
  await take(deployer('new', 'old'));
  assert.deepEqual([world.claimants(), world.gaps], [['new_web'], 0]);
});

test('a route passes from a service that stays in the stack, and back with a rollback', async (t) => {
  const world = await start(t);
  await world.deploy('old', [web('old', X, 'web', 'next')], TAKE);
  assert.deepEqual(world.claimants(), ['old_next']);
  await world.rollBack('old');
  assert.deepEqual([world.claimants(), world.gaps], [['old_web'], 0]);
});

test('a shorter prefix serves a new route until it is ready, to the clients that both admit', async (t) => {
  const world = await start(t, `${X},allow=10.0.0.0/8,allow=192.0.2.0/24`);
  const api = 'x.test/api:80,tls=off,allow=10.1.0.0/16,allow=198.51.100.0/24';
  await world.submit('new', [web('new', api)]);
  await world.plane.clock.until(() => world.table().length === 2, 10_000, 10);
  assert.deepEqual(world.served(), ['/ old_web', '/api old_web']);
  assert.deepEqual(world.table()[1]?.route?.allow, ['10.1.0.0/16']);
  await world.idle();
  assert.deepEqual([world.served(), world.gaps], [['/ old_web', '/api new_web'], 0]);
});

test('all routes of a wildcard serve a new host until it is ready', async (t) => {
  const world = await start(t, '*.test:80,tls=off *.test/docs:80,tls=off,strip-prefix');
  await world.submit('new', [web('new', X)]);
  await world.plane.clock.until(() => world.table().length > 0, 10_000, 10);
  assert.deepEqual(world.served(), ['/ old_web', '/docs old_web']);
  await world.idle();
  assert.deepEqual([world.served(), world.gaps], [['/ new_web'], 0]);
});

test('a deploy fails if a new service answers worse than the one whose requests it gets', async (t) => {
  for (const [key, label, status, isKept] of [
    ['api', 'x.test/api:80,tls=off', 500, true],
    ['api', 'x.test/api:80,tls=off', 404, false],
    ['renamed', X, 404, true],
  ] as const) {
    const world = await start(t);
    const { plane } = world;
    const old = plane.store
      .view((tx) => tx.find('task', { serviceId: world.stored('old_web').id }))
      .flatMap(({ networks }) => networks.flatMap(({ addresses }) => addresses));
    plane.sendProbe = async ({ address }) => ({
      status: old.some((cidr) => cidr.startsWith(`${address}/`)) ? 200 : status,
    });
    const services = [...(key === 'api' ? [web('old', X)] : []), web('old', label, 'next', key)];
    await world.deploy('old', services, { prune: true });
    const { failures } = plane.store.view((tx) => findStack(tx, 'old'))!;
    assert.equal(
      failures[0]?.message,
      isKept
        ? `a request to ${label.split(':')[0]} got ${status} from the new version for 30s, and 200 from the old one; if that answer is intended, deploy with --skip-response-check`
        : undefined,
    );
    assert.equal(world.table().at(-1)?.serviceName, isKept ? 'old_web' : 'old_api');
  }
});

test("a rollback that removes a service keeps its restriction on another's path", async (t) => {
  const world = await start(t);
  const admin = 'x.test/admin:81,tls=off,allow=10.0.0.0/8';
  await world.deploy('old', [web('old', X), web('old', admin, 'admin', 'admin')]);
  const { warnings } = await world.rollBack('old');
  assert.match(warnings.join(), /route x.test\/admin keeps its current access rules/);
  const { route, serviceName } = world.table().at(-1)!;
  assert.deepEqual(
    [serviceName, route?.path, route?.port, route?.allow],
    ['old_web', '/admin', 80, ['10.0.0.0/8']],
  );
});

test('a route keeps its destination until the new one answers', async (t) => {
  const world = await start(t);
  const destination = () =>
    world
      .table()
      .map(({ route }) => route?.redirect || route?.port)
      .join();
  const redirect = web('old', 'x.test,redirect=y.test,tls=off');
  const seen: string[] = [];
  world.plane.store.subscribe(() => {
    const hasTask = (name: string) => world.stored(name) && world.taskIds(name).length > 0;
    if (destination() === 'y.test' && !hasTask('old_next')) seen.push('early redirect');
  });
  await world.deploy('old', [redirect, web('old', 'y.test:80,tls=off', 'next', 'next')]);
  assert.deepEqual([destination(), seen], ['y.test', []]);
  await world.submit('old', [web('old', 'x.test:81,tls=off', 'crash')]);
  await world.plane.clock.until(
    () => routesOf(world.stored('old_web').spec)[0]?.port === 81,
    9_000,
    10,
  );
  assert.equal(destination(), 'y.test');
});

test('a service is updated only after the one that splits a path off it is ready', async (t) => {
  const world = await start(t);
  const before = world.stored('old_web').specVersion;
  await world.deploy('old', [
    web('old', X, 'v3'),
    web('old', 'x.test/api:81,tls=off', 'crash', 'api'),
  ]);
  assert.deepEqual(world.stored('old_web').specVersion, before);
});

test('the rollback of a failed rename keeps the rules that the successor was given', async (t) => {
  const world = await start(t);
  const next = web('old', `${X},allow=10.0.0.0/8`, 'crash', 'app');
  await world.deploy('old', [next], { prune: true, rollbackOnFailure: true });
  assert.deepEqual(
    [world.served(), world.table()[0]?.route?.allow],
    [['/ old_web'], ['10.0.0.0/8']],
  );
});

test('an exchange of routes that also changes ports and tasks is refused', async (t) => {
  const world = await start(t);
  await world.deploy('old', [web('old', X), web('old', 'x.test/q:81,tls=off', 'q', 'q')]);
  const swapped = [
    web('old', 'x.test/q:82,tls=off', 'v3'),
    web('old', 'x.test:83,tls=off', 'q2', 'q'),
  ];
  await assert.rejects(world.submit('old', swapped), /until its successor is ready/);
});

const hop = (from: string, to: string) => `${from},redirect=${to},tls=off`;

test('redirects that form a loop are refused, within a service and across stacks', async (t) => {
  const world = await start(t, `${X} ${hop('a.test', 'b.test')}`);
  for (const [label, loop] of [
    [hop('b.test', 'a.test'), 'a.test -> b.test -> a.test'],
    [
      `${hop('b.test', 'c.test')} ${hop('c.test', 'a.test')}`,
      'a.test -> b.test -> c.test -> a.test',
    ],
    [hop('b.test/x', 'a.test'), 'a.test -> b.test/x -> a.test'],
    [`${hop('b.test', 'a.test')},strip-prefix`, 'a.test -> b.test -> a.test'],
    [hop('*.c.test', 'www.c.test'), '*.c.test -> *.c.test'],
  ] as const) {
    const refusal = { message: `the redirects would form a loop: ${loop}` };
    const added = web('new', label);
    await assert.rejects(world.submit('new', [added]), refusal);
    await assert.rejects(world.plane.control.createService({ spec: added.spec }), refusal);
  }
  await world.submit('new', [web('new', `${hop('b.test/x', 'a.test')},strip-prefix`)]);
});

test('a route that keeps redirects from looping cannot be dropped', async (t) => {
  const hops = `${X} ${hop('x.test/a', 'y.test')} ${hop('y.test', 'x.test')}`;
  const world = await start(t, `${hops} y.test/a:80,tls=off`);
  const loop = /loop: x.test\/a -> y.test -> x.test\/a/;
  await assert.rejects(world.submit('old', [web('old', hops)]), loop);
  const spec = world.stored('old_web').spec as ServiceSpec;
  const labels = { ...spec.annotations?.labels, [ROUTES_LABEL]: hops };
  await assert.rejects(
    world.update('old_web', { ...spec, annotations: { name: 'old_web', labels, indices: [] } }),
    loop,
  );
});

test('one deploy reverses a redirect between two services', async (t) => {
  const world = await start(t);
  for (const [x, y, redirect] of [
    [X, hop('y.test', 'x.test'), ''],
    [hop('x.test', 'y.test'), 'y.test:80,tls=off', 'y.test'],
    [X, hop('y.test', 'x.test'), ''],
  ] as const) {
    await world.deploy('old', [web('old', x), web('old', y, 'web', 'other')]);
    assert.equal(world.table()[0]?.route?.redirect, redirect);
  }
});

test('a stored redirect loop does not block other changes of routes', async (t) => {
  const world = await start(t);
  const label = `${X} ${hop('a.test', 'b.test')} ${hop('b.test', 'a.test')}`;
  const stored = world.stored('old_web');
  const spec = withRoutes(stored.spec as ServiceSpec, parseRoutes(label));
  await world.plane.store.update((tx) => tx.update('service', { ...stored, spec }));
  await world.update('old_web', withRoutes(spec, parseRoutes(`${label} c.test:80,tls=off`)));
  await world.deploy('old', [web('old', label)]);
});
