import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import { ROUTES_LABEL } from '../../../../common/edge/routes/route.ts';
import { withContainer } from '../../../../manager/model/specs/specs.ts';
import { replacedDataWarnings } from '../../../../manager/stacks/data/replaced-data.ts';
import type { ServiceSpec } from '../../../../proto/gen/swarm/specs.ts';
import type { StackService } from '../../../../proto/gen/swarm/stacks.ts';
import { StackBench } from './bench.ts';
import { BIND, type MountInit, mount, NFS, service } from './models.ts';

const DRY = { options: { dryRun: true } };
const at = (target: string, source = 'vol', init: MountInit = {}) =>
  mount(source, { target, ...init });
const db = (...mounts: MountInit[]) => service('db', { mounts });
const DATA = at('/var/db');

test('a plan lists the data that an edit replaces, and no other', async (t) => {
  const bench = await StackBench.start(t, 1);
  await bench.deploy([db(DATA)]);
  const renamed = (source: string) =>
    service('pg', { image: 'db:2', mounts: [at('/var/db', source)] });
  const cases: [RegExp, ...StackService[]][] = [
    [
      /\/var\/db gets the new, empty volume new\. Its data stays in volume vol on n1/,
      db(at('/var/db', 'new')),
    ],
    [/whatever its node has in \/srv\/db/, db({ ...BIND, target: '/var/db' })],
    [/discarded with each task/, db({ type: 2, target: '/var/db' })],
    [/no longer mounted/, db()],
    [/\/var\/db\/base gets .* remove the new mount/, db(DATA, at('/var/db/base', 'new'))],
    [/\/var\/db gets the new, empty volume/, db(at('/var', 'new'))],
    [/another directory of volume vol.* at \/var\/db$/, db(at('/var'))],
    [/another directory .* no subpath/, db({ ...DATA, volumeOptions: { subpath: 'a' } })],
    [/app_pg: .* The data of app_db stays/, renamed('new')],
    [/^$/, db(DATA), renamed('new')],
    [/^$/, service('other', { mounts: [at('/var/db', 'new')] })],
    [/^$/, service('db', { image: 'db:2', replicas: 2, mounts: [at('/var/db/')] })],
    [/^$/, db(DATA, at('/var', 'new'), at('/var/db2', 'other'))],
    [/^$/, db(DATA, { ...BIND, target: '/var/db/conf', readonly: true })],
    [/^$/, db({ ...DATA, readonly: true })],
    [/^$/, db(at('/old'), at('/var/db', 'new'))],
    [/^$/, db(), service('other', { mounts: [DATA] })],
  ];
  for (const [expected, ...services] of cases) {
    for (const prune of [true, false]) {
      const { replaced, warnings } = await bench.submit(services, { ...DRY, prune });
      assert.match(replaced.map(({ message }) => message).join(), expected);
      assert.ok(replaced.every(({ message }) => warnings.includes(message)));
    }
  }
  assert.deepEqual((await bench.submit([renamed('vol')], { ...DRY, prune: true })).replaced, []);
});

test('host paths and remote volumes are data too, also for a service update', async (t) => {
  const bench = await StackBench.start(t, 1);
  await bench.deploy([db(BIND, NFS, { ...BIND, source: '/run/a.sock', target: '/sock' })]);
  const next = db(at('/data'), at('/nfs', 'local'));
  const { replaced } = await bench.submit([next], DRY);
  assert.deepEqual(
    replaced.map(({ source }) => source),
    ['/srv/db', 'nfs'],
  );
  const stored = bench.service('db') ?? assert.fail();
  const warnings = bench.plane.store.view((tx) =>
    replacedDataWarnings(tx, stored, { ...stored, spec: next.spec }),
  );
  assert.match(warnings.join(), /restore the mount at \/data/);
});

test('a deploy warns of a dropped route only if no file had it', async (t) => {
  const bench = await StackBench.start(t, 1);
  const [own, added] = ['a.test:80,tls=off', 'b.test:80,tls=off'];
  const annotations = (routes: string) => ({
    name: 'app_web',
    labels: { [STACK_LABEL]: 'app', [ROUTES_LABEL]: routes },
  });
  const web = (routes: string) => service('web', { spec: { annotations: annotations(routes) } });
  await bench.deploy([web(own)]);
  await bench.update('web', () => web(`${own} ${added}`).spec as ServiceSpec);
  // This revision records the route, but not as the file's.
  await bench.deploy([web(own), db()], { only: ['db'] });
  const warningsOf = async (next: StackService) =>
    (await bench.submit([next, db()], DRY)).warnings.join('\n');
  assert.match(
    await warningsOf(service('web')),
    /^service app_web: the deploy removes route b\.test, .*b\.test:80,tls=off.* services\.web\.x-routes.*$/,
  );
  assert.equal(await warningsOf(web(added)), '');
});

test('a new stack is taken for a running one only if they are identical', async (t) => {
  const bench = await StackBench.start(t, 1);
  const project = (stack: string, hash: string, { env = ['DB=blog'], build = 'src-1' } = {}) => {
    const labels = { [STACK_LABEL]: stack };
    const named = (key: string) => ({
      networks: [],
      spec: { annotations: { name: `${stack}_${key}` } },
    });
    const mounts = [at('/data', `${stack}_data-${hash.repeat(8)}`, { volumeOptions: { labels } })];
    const postgres = service('db', { ...named('db'), image: 'postgres', mounts });
    return [
      { ...postgres, spec: withContainer(postgres.spec as ServiceSpec, { env }) },
      service('web', { ...named('web'), image: `${stack}-web:${build}` }),
    ];
  };
  await bench.deploy(project('app', 'a'));
  const warningsOf = async (services: StackService[]) =>
    (
      await bench.submit(services, { ...DRY, name: 'shop', model: { networks: [] } })
    ).warnings.join();
  assert.match(await warningsOf(project('shop', 'b')), /identical stack app .* "-p app"/);
  for (const services of [
    project('shop', 'a', { env: ['DB=shop'] }),
    project('shop', 'a', { build: 'src-2' }),
    project('shop', 'a').slice(0, 1),
  ])
    assert.equal(await warningsOf(services), '');
});
