import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { ROUTES_LABEL } from '../../../../common/edge/routes/route.ts';
import { CertificateController } from '../../../../manager/edge/certificates/controller.ts';
import { patchRouteConfig } from '../../../../manager/model/routes/config.ts';
import {
  claimOf,
  claimsOfHost,
  routeSecretsOf,
  routesOfHost,
} from '../../../../manager/model/routes/hosts.ts';
import { nameOf } from '../../../../manager/model/specs/specs.ts';
import { isRunnable, isRunning } from '../../../../manager/model/tasks/tasks.ts';
import type { ReadTx } from '../../../../manager/store/types.ts';
import { RouteConfigSpec } from '../../../../proto/gen/swarm/routes.ts';
import type { StackService } from '../../../../proto/gen/swarm/stacks.ts';
import { stackChangeToApi } from '../../../../swarmd/api/convert/stacks/stack-changes.ts';
import { DIRECTORY, FakeAcme } from '../../../support/fake-acme.ts';
import { BCRYPT_HASH, pemFor } from '../../../support/route-secrets.ts';
import { runnerOf } from '../../../support/run-controller.ts';
import { StackBench } from './bench.ts';
import { deployer } from './limits/fixture.ts';
import { deployOf, type ServiceInit, service } from './models.ts';

const X = 'x.test:80,tls=off';
const Y = 'y.test:80,tls=off';
const AFTER_A: ServiceInit = { needs: { a: 'healthy' } };

function routed(key: string, label: string, init: ServiceInit = {}): StackService {
  return service(key, {
    ...init,
    spec: { annotations: { name: `app_${key}`, labels: { [ROUTES_LABEL]: label } } },
  });
}

function isServed(tx: ReadTx, host: string): boolean {
  // The index happens to list the first holder first, but not after a snapshot is loaded.
  const find: ReadTx['find'] = (kind, by) => tx.find(kind, by).toReversed();
  return routesOfHost({ ...tx, find }, host).some(({ route, service: { id } }) =>
    tx
      .find('task', { serviceId: id })
      .some(
        (task) =>
          isRunnable(task) &&
          isRunning(task) &&
          task.endpoint?.spec?.routed?.ports.includes(route.port),
      ),
  );
}

/** `gaps`: the hosts that had no running task after some commit. */
async function serving(t: TestContext, services: readonly StackService[]) {
  const bench = await StackBench.start(t, 1);
  const { store } = bench.plane;
  await bench.deploy(services);
  const hosts = ['x.test', 'y.test'].filter((host) => store.view((tx) => isServed(tx, host)));
  const gaps = new Set<string>();
  store.subscribe(() => {
    for (const host of hosts) if (!store.view((tx) => isServed(tx, host))) gaps.add(host);
  });
  const holders = () =>
    store
      .view((tx) => hosts.flatMap((host) => claimsOfHost(tx, host)))
      .map((claim) => nameOf(claim.service.spec))
      .join();
  return { bench, gaps, holders };
}

const HANDOVERS: [title: string, before: StackService[], after: StackService[], holders: string][] =
  [
    ['a rename', [routed('a', X)], [routed('b', X)], 'app_b'],
    [
      'a move to an older service',
      [service('a'), routed('b', X, AFTER_A)],
      [service('b'), routed('a', X)],
      'app_a',
    ],
    ['a move to a dependent', [routed('a', X)], [service('a'), routed('b', X, AFTER_A)], 'app_b'],
    ['a swap', [routed('a', X), routed('b', Y)], [routed('a', Y), routed('b', X)], 'app_b,app_a'],
  ];

for (const [title, before, after, expected] of HANDOVERS) {
  test(`${title} and its rollback leave no gap, and need no domain grant`, async (t) => {
    const { bench, gaps, holders } = await serving(t, before);
    const { plane } = bench;
    const original = holders();
    await plane.during(
      plane.control.deployStack(deployOf(after, { prune: true }), deployer('app')),
    );
    await bench.settle();
    assert.deepEqual([await bench.state(), holders()], ['deployed 2', expected]);
    assert.deepEqual(await bench.deploy(after), []);
    await plane.during(plane.control.rollbackStack({ name: 'app' }, deployer('app')));
    await bench.settle();
    assert.deepEqual([await bench.state(), holders(), [...gaps]], ['rolled-back 3', original, []]);
  });
}

test('a route stays with its service if the successor fails, and moves across a failover', async (t) => {
  const { bench, gaps, holders } = await serving(t, [routed('a', X)]);
  await bench.deploy([service('a'), routed('b', X, { ...AFTER_A, image: 'crash' })]);
  assert.match(await bench.state(), /^failed 2/);
  await bench.submit([service('a'), routed('b', X, AFTER_A)]);
  await bench.until(() => bench.image('b') === 'b');
  await bench.plane.newLeader();
  await bench.settle();
  assert.deepEqual([await bench.state(), holders(), [...gaps]], ['deployed 3', 'app_b', []]);
});

test('a deployer keeps the host of a renamed service that must stop first', async (t) => {
  const { bench, holders } = await serving(t, [routed('a', X, { volume: 'app_data' })]);
  const renamed = deployOf([routed('b', X, { volume: 'app_data' })], { prune: true });
  await bench.plane.during(bench.plane.control.deployStack(renamed, deployer('app')));
  await bench.settle();
  assert.deepEqual([await bench.state(), holders()], ['deployed 2', 'app_b']);
});

test('a plan is judged by its final state, also in a dry run', async (t) => {
  const pair = (a: string, b: string) => [
    routed('a', `x.test:80,tls=${a}`),
    routed('b', `x.test/b:80,tls=${b}`),
  ];
  const { bench } = await serving(t, pair('acme', 'acme'));
  const dryRun = (services: readonly StackService[]) =>
    bench.submit(services, { options: { dryRun: true } });
  for (const [services, cause] of [
    [[routed('a', X), routed('b', X)], /app_a and app_b both have route x\.test/],
    [[routed('c', X)], /app_a still holds: deploy with --prune/],
    [pair('acme', 'internal'), /only one certificate/],
    [[routed('c', '*.example.com:80')], /wildcard/],
    [[routed('c', 'y.test')], /service app_c: route y\.test needs a port/],
    [[routed('a', X), service('proxy', { port: 80 })], /cannot publish/],
  ] as const)
    await assert.rejects(dryRun(services), cause);
  assert.deepEqual((await dryRun(pair('internal', 'internal'))).warnings, []);
  assert.match((await dryRun(pair('acme', 'acme'))).warnings.join(), /--acme-agree-terms/);
});

test('routes replace a proxy service in one deploy, and a rollback restores it', async (t) => {
  const { bench } = await serving(t, [service('proxy', { port: 80 }), service('a')]);
  await assert.rejects(bench.submit([routed('a', X)]), /published by service app_proxy/);
  await bench.deploy([routed('a', X)], { prune: true });
  assert.equal(await bench.state(), 'deployed 2');
  await bench.rollback();
  assert.deepEqual(
    [await bench.state(), bench.names('service')],
    ['rolled-back 3', ['app_a', 'app_proxy']],
  );
});

test("a route's secret is versioned with its stack, and restarts nothing", async (t) => {
  const bench = await StackBench.start(t, 1);
  const services = [routed('a', `${X},basic-auth=app_password`, { preStart: ['done'] })];
  const deploy = (user: string) =>
    bench.deploy(services, { password: `${user}:${BCRYPT_HASH}`, only: ['a'] });
  const used = () => routeSecretsOf(bench.service('a')?.spec)[0]?.name;
  await deploy('ann');
  assert.equal(bench.service('a-pre-start-1')?.spec?.routing, undefined);
  await assert.rejects(deploy('not valid'), /invalid user name/);
  assert.deepEqual(await deploy('bob'), ['create app_password.v2', 'update app_a']);
  assert.deepEqual([await deploy('bob'), used()], [[], 'app_password.v2']);
  await bench.rollback();
  assert.equal(used(), 'app_password.v2');
  await bench.rollback(1, true);
  assert.deepEqual([used(), bench.images], ['app_password', ['done', 'a']]);
});

test('old tasks keep serving through further updates during a change of the port', async (t) => {
  const { bench } = await serving(t, [routed('a', X)]);
  const previousPorts: number[] = [];
  const update = (options: string) =>
    bench.update('a', () => routed('a', `x.test:${options},tls=off`).spec!);
  for (const options of ['81', '81,max-body=1m', '82,allow=10.0.0.0/8']) {
    await update(options);
    previousPorts.push(
      ...bench.plane.store
        .view((tx) => routesOfHost(tx, 'x.test'))
        .map((one) => claimOf(one).previousPort),
    );
  }
  assert.deepEqual(previousPorts, [80, 80, 80]);
  await assert.rejects(update('83'), /would expose port 8\d of the old tasks/);
});

test('the rollback of a failed deploy keeps its access rules and its new password', async (t) => {
  const bench = await StackBench.start(t, 1);
  const site = (options: string, image: string) => [
    routed('a', `${X},${options},basic-auth=app_password`, { image }),
  ];
  await bench.deploy(site('max-body=1m', 'a'), { password: `ann:${BCRYPT_HASH}` });
  await bench.deploy(site('protocol=h2c,allow=10.0.0.0/8', 'crash'), {
    password: `bob:${BCRYPT_HASH}`,
    rollbackOnFailure: true,
  });
  assert.match(await bench.state(), /^rolled-back 3/);
  assert.equal(
    bench.service('a')?.spec?.annotations?.labels[ROUTES_LABEL],
    `${X},allow=10.0.0.0/8,basic-auth=app_password.v2`,
  );
});

test('the plan of a rollback shows the routes of the services that it creates', async (t) => {
  const { bench } = await serving(t, [routed('a', X)]);
  await bench.deploy([service('b')], { prune: true });
  const { changes } = await bench.plane.during(bench.plane.control.rollbackStack({ name: 'app' }));
  assert.deepEqual(changes.map(stackChangeToApi).find(({ Name }) => Name === 'app_a')?.Fields, [
    { Path: 'Route[x.test]', To: X },
  ]);
});

test('no order is placed for a host whose certificate a later service of the rollout has', async (t) => {
  const bench = await StackBench.start(t, 1);
  const { store, clock, random } = bench.plane;
  const ca = new FakeAcme();
  const spec = RouteConfigSpec.fromPartial({ acme: { directory: DIRECTORY, termsAgreed: true } });
  await store.update((tx) => patchRouteConfig(tx, { spec }));
  const runner = runnerOf(CertificateController, { store, clock, random, ...ca.portsFor(clock) });
  await runner.start();
  t.after(() => runner.stop());
  const services = [
    routed('a', 'own.example.com/api:80 public.example.com:80'),
    routed('b', 'own.example.com:80,cert=app_password', AFTER_A),
  ];
  await bench.deploy(services, { password: await pemFor('own.example.com') });
  assert.deepEqual(
    ca.orders.map(({ host }) => host),
    ['public.example.com'],
  );
});
