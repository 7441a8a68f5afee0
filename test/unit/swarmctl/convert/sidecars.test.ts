import assert from 'node:assert/strict';
import { test } from 'node:test';
import { convert } from './fixture.ts';

const JOINS = { network_mode: 'service:vpn' };
const when = (condition: string) => ({ condition: `service_${condition}` });

function folded(given: Record<string, object>) {
  const services = Object.entries({ vpn: {}, ...given }).map(([key, keys]) => [
    key,
    { image: key, ...keys },
  ]);
  const { spec, fold, warnings } = convert(
    JSON.stringify({ services: Object.fromEntries(services) }),
  );
  const byKey = new Map(fold(spec.Services).map((one) => [one.Key, one]));
  return { byKey, warnings, vpn: byKey.get('vpn')!.Spec };
}

test('a chain becomes one task, in the order of its dependencies', () => {
  const { byKey, vpn } = folded({
    a: { network_mode: 'service:b', depends_on: { init: when('completed_successfully') } },
    b: { ...JOINS, depends_on: { vpn: when('healthy') }, restart: 'on-failure' },
    init: JOINS,
  });
  assert.deepEqual([...byKey.keys()], ['vpn']);
  assert.deepEqual(
    vpn.TaskTemplate.Sidecars?.map(({ ContainerSpec, Resources, ...rest }) => rest),
    [
      { Name: 'init', Completion: 'required' },
      { Name: 'b', Completion: 'allowed', AwaitsMain: true },
      { Name: 'a', Awaits: ['init'] },
    ],
  );
});

test("a sidecar's dependencies, constraints and data apply to the whole task", () => {
  const deploy = { placement: { constraints: ['node.role==worker'] } };
  const { byKey, vpn } = folded({
    app: { ...JOINS, depends_on: ['db'], volumes: ['/srv:/srv'], deploy },
    db: {},
    web: { depends_on: ['app'] },
  });
  assert.deepEqual(
    ['vpn', 'web'].map((key) => byKey.get(key)?.DependsOn?.map(({ Key }) => Key)),
    [['db'], ['vpn']],
  );
  assert.deepEqual(vpn.TaskTemplate.Placement?.Constraints, deploy.placement.constraints);
  assert.equal(vpn.UpdateConfig?.Order, 'stop-first');
});

test('a sidecar may repeat the settings of its task, but not differ', () => {
  for (const keys of [
    { ports: ['80:80'] },
    { dns: '192.0.2.1' },
    { scale: 2 },
    { deploy: { mode: 'global' } },
  ]) {
    assert.throws(() => folded({ app: { ...JOINS, ...keys } }), /services\.app\..*set this on vpn/);
    assert.deepEqual(folded({ vpn: keys, app: { ...JOINS, ...keys } }).warnings, []);
  }
  assert.throws(
    () => folded({ vpn: { platform: 'linux/amd64' }, app: { ...JOINS, platform: 'linux/arm64' } }),
    /no platform in common/,
  );
});

test('cycles and services of other projects are refused', () => {
  assert.throws(() => folded({ app: JOINS, vpn: { network_mode: 'service:app' } }), /cycle/);
  assert.throws(() => folded({ app: { network_mode: 'service:other_db' } }), /undefined service/);
  const through = (condition: string) =>
    folded({ app: { ...JOINS, depends_on: { db: when(condition) } }, db: { depends_on: ['vpn'] } });
  assert.throws(() => through('healthy'), /starts with vpn, which db waits for/);
  assert.match(through('started').warnings.join(), /depends_on.db: ignored/);
});

test('a bad hook is refused at its key', () => {
  const post_start = [{ command: 'a' }, { command: 'b', working_dir: 'tmp' }];
  assert.throws(
    () => folded({ vpn: { post_start } }),
    /vpn.post_start: hook 2: working_dir must be/,
  );
});
