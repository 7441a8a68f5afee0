import assert from 'node:assert/strict';
import { test } from 'node:test';
import { settingDifferences } from '../../../../swarmctl/cluster/migrate/compose/differences.ts';
import { inactiveServices } from '../../../../swarmctl/cluster/migrate/compose/inactive.ts';
import { workloadOf } from '../../../../swarmctl/cluster/migrate/plan/workloads.ts';
import { nameForPath } from '../../../../swarmctl/stack/convert/values.ts';
import { node, plan, service, swarms, volume } from './swarms.ts';

test("a tool's data comes along, in volumes that no deploy seeds", () => {
  const bind = (path: string) => ({
    type: 'bind',
    source: `/home/shop${path}`,
    target: `/work${path}`,
    relative: true,
  });
  const volumes = [
    bind(''),
    bind('/dumps'),
    bind('/never-made'),
    { type: 'volume', source: 'cache', target: '/cache' },
  ];
  const loaded = {
    project: { name: 'shop' },
    directory: '/home/shop',
    disabledServices: { tool: { volumes } },
  };
  const { batch = assert.fail() } = plan({
    nodes: [node('old-1')],
    project: { name: 'shop', directory: '/srv/shop' },
    services: inactiveServices(loaded as never, '/srv/shop', []),
    engines: new Map([['id-old-1', { volumes: [volume('shop_cache')], containers: [] }]]),
    paths: new Map([['id-old-1//srv/shop/never-made', { kind: 'other' }]]),
  });
  assert.deepEqual(
    batch.copies.map(({ from }) => from.name),
    ['/srv/shop/dumps', 'shop_cache'],
  );
  assert.deepEqual([...batch.blockers, ...batch.notes, ...batch.services], []);
  assert.notEqual(batch.copies[0]?.to.name, nameForPath('shop', 'dumps'));
});

test('a checkout that differs from the containers is refused, without its values', () => {
  const db = service(
    'shop_db',
    [],
    { Labels: { 'com.docker.compose.service': 'db' } },
    { ContainerSpec: { Image: 'postgres:15', Env: ['PATH=/bin', 'PASSWORD=canary'] } },
  );
  const [source] = swarms({
    services: [db],
    images: new Map([['shop_db', { env: ['PATH=/bin'] } as never]]),
  });
  const differences = (services: object) =>
    settingDifferences(
      { project: { name: 'shop', services }, disabledServices: {} } as never,
      source,
      [workloadOf(source, db)],
      [],
    ).join();
  const same = { image: 'postgres:15', environment: { PASSWORD: 'canary' } };
  assert.equal(differences({ db: same }), '');
  assert.match(differences({ db: { ...same, image: 'postgres:17' } }), /has the image postgres:15/);
  for (const environment of [{}, { PASSWORD: 'canary-2' }])
    assert.match(
      differences({ db: { ...same, environment } }),
      /^shop_db has other values of PASSWORD at(?!.*canary)/,
    );
  assert.match(differences({ web: same }), /shop_web has no container.*shop_db runs at the source/);
});
