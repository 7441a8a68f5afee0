import assert from 'node:assert/strict';
import { test } from 'node:test';
import { containerOf } from '../../../../manager/model/specs/specs.ts';
import { StackPart } from '../../../../proto/gen/swarm/stacks.ts';
import { StackBench } from './bench.ts';
import { service } from './models.ts';

test('a changed secret gets a new version, which goes with the last revision that needs it', async (t) => {
  const bench = await StackBench.start(t);
  const web = (replicas: number) => [service('web', { secret: 'app_password', replicas })];
  await bench.deploy(web(1), { password: 'first-canary' });
  assert.deepEqual(await bench.deploy(web(1), { password: 'second-canary' }), [
    'create app_password.v2',
    'update app_web (restarts)',
  ]);
  assert.deepEqual(bench.images, ['web', 'web']);
  for (const part of bench.plane.store.view((tx) => [...tx.all('stackPart')])) {
    assert.doesNotMatch(Buffer.from(StackPart.encode(part).finish()).toString(), /canary/);
  }
  for (let revision = 3; revision <= 11; revision++) {
    assert.deepEqual(bench.names('secret'), ['app_password', 'app_password.v2']);
    await bench.deploy(web(revision % 2 ? 0 : 1), { password: 'second-canary' });
  }
  await bench.plane.run(100);
  assert.deepEqual(bench.names('secret'), ['app_password.v2']);
  assert.equal(
    bench.plane.store.view((tx) => tx.count('stackPart')),
    10,
  );
});

test('a rollback restores pruned services and networks, removes added ones, and runs no migration', async (t) => {
  const bench = await StackBench.start(t);
  const file = (version: number) => [
    service('seed', { isJob: true, image: `done-seed${version}` }),
    service('web', {
      image: `web${version}`,
      preStart: [`done${version}`],
      secret: 'app_password',
    }),
  ];
  const networks = ['app_default', 'app_back'].map((name) => ({ annotations: { name } }));
  await bench.deploy([...file(1), service('old', { networks: ['app_back'] })], {
    password: 'a',
    model: { networks },
  });
  await bench.deploy([...file(2), service('new')], { password: 'b', prune: true });
  assert.deepEqual(bench.names('network'), ['app_default']);
  assert.equal(bench.service('old'), undefined);
  const before = bench.started.length;
  assert.deepEqual(await bench.rollback(), [
    'create app_back',
    'update app_seed',
    'update app_web (restarts)',
    'create app_old',
    'remove app_new',
  ]);
  assert.equal(await bench.state(), 'rolled-back 3');
  assert.deepEqual(bench.images.slice(before).sort(), ['old', 'web1']);
  assert.equal(bench.service('new'), undefined);
  await bench.plane.control.runJob({ serviceId: bench.service('seed')?.id ?? '' });
  await bench.until(() => bench.images.at(-1) === 'done-seed1');
  assert.deepEqual(
    await bench.deploy([...file(1), service('old', { networks: ['app_back'] })], {
      password: 'a',
      model: { networks },
    }),
    [],
  );
  assert.equal(await bench.state(), 'deployed 3');
});

test('services that a deploy leaves out stay, and are part of its revision', async (t) => {
  const bench = await StackBench.start(t);
  await bench.deploy([service('a'), service('b'), service('c')]);
  const file = [service('a', { image: 'a2' }), service('b', { image: 'b2' })];
  await bench.deploy(file, { only: ['a'] });
  const { warnings } = await bench.submit(file, { options: { dryRun: true } });
  assert.match(warnings.join(), /^service app_c is no longer in the file: deploy with --prune/);
  await bench.deploy(file, { prune: true });
  await bench.rollback(2);
  assert.deepEqual(
    ['a', 'b', 'c'].map((key) => bench.image(key)),
    ['a2', 'b', 'c'],
  );
});

test('a failed deploy prunes nothing, and the leader rolls it back on request', async (t) => {
  const bench = await StackBench.start(t);
  await bench.deploy([service('web'), service('old')]);
  const old = bench.service('old')?.id;
  await bench.deploy([service('web', { image: 'crash' })], {
    prune: true,
    rollbackOnFailure: true,
  });
  assert.match(await bench.state(), /^rolled-back 3: service app_web: update paused/);
  assert.equal(bench.service('old')?.id, old);
  assert.equal(bench.image('web'), 'web');
  assert.equal(bench.plane.containers(bench.service('web')!.id), 1);
});

test('a first deploy has nothing to roll back to', async (t) => {
  const bench = await StackBench.start(t);
  await bench.deploy([service('web', { image: 'crash' })], { rollbackOnFailure: true });
  assert.match(
    await bench.state(),
    /^failed 1: .*; not rolled back: stack app has no earlier successful/,
  );
});

test('an update that the orchestrator rolls back fails the deploy', async (t) => {
  const bench = await StackBench.start(t);
  const spec = { update: { parallelism: 1, failureAction: 2 } };
  await bench.deploy([service('web', { spec })]);
  await bench.deploy([service('web', { spec, image: 'crash' })]);
  assert.match(await bench.state(), /^failed 2: service app_web: update rolled back/);
});

test('a removal supersedes a deploy, and ends when containers and networks are gone', async (t) => {
  const bench = await StackBench.start(t, 1);
  await bench.submit([service('web', { secret: 'app_password' })], { password: 'x' });
  await bench.until(() => bench.started.length === 1);
  const { id } = bench.service('web')!;
  await bench.plane.control.removeStack({ name: 'app' });
  await assert.rejects(bench.submit([service('web')]), /is being removed/);
  await bench.settle();
  assert.equal(bench.plane.containers(id), 0);
  assert.deepEqual([...bench.names('network'), ...bench.names('secret')], []);
  await bench.deploy([service('web')]);
  assert.equal(await bench.state(), 'deployed 1');
});

test('the stack object goes when another client removes its services', async (t) => {
  const bench = await StackBench.start(t);
  await bench.deploy([service('web')]);
  await bench.plane.control.removeService({ id: bench.service('web')!.id });
  await bench.plane.run(100);
  assert.equal(bench.stack, undefined);
  assert.equal(
    bench.plane.store.view((tx) => tx.count('stackPart')),
    0,
  );
});

test('a rollback takes a port back from a service that it removes, and a deploy without --prune does not', async (t) => {
  const bench = await StackBench.start(t);
  await bench.deploy([service('web', { port: 80 })]);
  const proxy = service('proxy', { port: 80, image: 'crash' });
  await assert.rejects(bench.submit([proxy]), /service app_web still holds/);
  await bench.deploy([proxy, service('web')], { rollbackOnFailure: true });
  assert.match(await bench.state(), /^rolled-back 3: service app_proxy/);
  assert.equal(bench.service('web')?.endpoint?.ports[0]?.publishedPort, 80);
});

test('a service that the request keeps is neither pruned nor called a leftover', async (t) => {
  const bench = await StackBench.start(t);
  await bench.deploy([service('web'), service('debug'), service('old')]);
  const keep = ['app_debug'];
  const { warnings } = await bench.submit([service('web')], { keep, options: { dryRun: true } });
  assert.deepEqual(
    warnings.map((text) => text.split(' ')[1]),
    ['app_old'],
  );
  assert.deepEqual(await bench.deploy([service('web')], { keep, prune: true }), ['remove app_old']);
  assert.deepEqual(bench.names('service'), ['app_debug', 'app_web']);
});

test('stored credentials follow an image only within their registry', async (t) => {
  const bench = await StackBench.start(t, 1);
  const web = (image: string, registryAuth?: string) => {
    const container = { image, pullOptions: registryAuth ? { registryAuth } : undefined };
    return [service('web', { replicas: 0, task: { runtime: { $case: 'container', container } } })];
  };
  const credentials = () => containerOf(bench.service('web')?.spec)?.pullOptions?.registryAuth;
  await bench.deploy(web('other.invalid/web'));
  await bench.deploy(web('private.invalid/web:1', 'canary'));
  await bench.deploy(web('private.invalid/web:2'));
  assert.equal(credentials(), 'canary');
  await bench.rollback(1);
  assert.deepEqual([bench.image('web'), credentials()], ['other.invalid/web', undefined]);
});
