import assert from 'node:assert/strict';
import { test } from 'node:test';
import { onlyPolicyLabels } from '../../../../common/data/backups/policy-labels.ts';
import { renderProject } from '../../../../swarmctl/compose/load/render.ts';
import type { Conversion } from '../../../../swarmctl/stack/convert/index.ts';
import { loadFiles } from '../compose/memory-host.ts';
import { convert, convertWeb, specOf } from './fixture.ts';

const SHOP = `
services:
  db: { image: db, volumes: ["data:/data"] }
  web: { image: web, volumes: ["data:/data:ro"] }
volumes:
  data:
    external: true
    x-standby: { every: 1d }
    x-backup: { target: offsite, schedule: '0 3 * * *', timezone: Asia/Tokyo, keep: { weekly: 4, daily: 7 } }
    x-snapshot: { max_pause: 500ms, before: 'dump > $$F', after: [rm, f], timeout: 10s, may_shrink: true }
`;

function settings(conversion: Conversion, key = 'web'): string[] {
  return (specOf(conversion, key).TaskTemplate.ContainerSpec?.Mounts ?? [])
    .flatMap(({ VolumeOptions }) => Object.entries(onlyPolicyLabels(VolumeOptions?.Labels)))
    .map(([label, value]) => `${label.replace('swarm.volume.', '')}=${value}`);
}

const withVolume = (keys: string) =>
  convertWeb('volumes: ["data:/data"]', { rest: `volumes:\n  data: { ${keys} }` });

test('the keys become labels of every mount, and hooks those of the writer', () => {
  const conversion = convert(SHOP);
  const common = [
    'standby=24h0m0s',
    'backup=offsite',
    'backup.schedule=0 3 * * *',
    'backup.timezone=Asia/Tokyo',
    'backup.keep=daily=7,weekly=4',
    'snapshot.max-pause=500ms',
  ];
  assert.deepEqual(settings(conversion), [...common, 'snapshot.may-shrink=true']);
  assert.deepEqual(settings(conversion, 'db'), [
    ...common,
    'snapshot.before=["/bin/sh","-c","dump > $F"]',
    'snapshot.after=["rm","f"]',
    'snapshot.timeout=10s',
    'snapshot.may-shrink=true',
  ]);
  assert.deepEqual(conversion.warnings, []);
  const printed = renderProject(loadFiles({ 'compose.yaml': SHOP }).project, 'yaml');
  assert.deepEqual(convert(printed).spec, conversion.spec);
  assert.throws(() => convert(SHOP.replace(':ro', '')), /no single writer.*db or web/);
});

test('x-writers labels every mount of the volume, and its services start first', () => {
  const file = (writers: string) => `
services:
  web: { image: web, volumes: ['data:/data'] }
  nginx: { image: nginx, volumes: ['data:/data:ro'] }
volumes:
  data: { x-writers: ${writers} }`;
  const orders = ({ spec }: ReturnType<typeof convert>) => {
    const { UpdateConfig, RollbackConfig } =
      spec.Services.find(({ Key }) => Key === 'web')?.Spec ?? {};
    return [UpdateConfig?.Order, RollbackConfig?.Order];
  };
  const many = convert(file('many'));
  for (const key of ['web', 'nginx']) assert.deepEqual(settings(many, key), ['writers=many']);
  assert.deepEqual(orders(many), ['start-first', 'start-first']);
  assert.deepEqual(orders(convert(file('one'))), ['stop-first', 'stop-first']);
  const printed = renderProject(loadFiles({ 'compose.yaml': file('many') }).project, 'yaml');
  assert.deepEqual(convert(printed).spec, many.spec);
  assert.throws(() => convert(file('2')), /x-writers.*one, many/);
  assert.throws(() => convert(file('many').replace('x-', '')), /did you mean "x-writers"/);
  assert.match(
    convert(file('many').replace('writers', 'writer')).warnings.join(),
    /mean x-writers/,
  );
});

test('an override file replaces a hook, and resets a policy', () => {
  const override =
    'volumes:\n  data:\n    x-backup: !reset\n    x-snapshot: { after: [sync], service: web }';
  const text = settings(convert(SHOP, { tree: { 'compose.override.yaml': override } })).join(' ');
  assert.match(text, /^standby=\S+ snapshot\..*after=\["sync"\]/);
});

test('anonymous and seeded volumes take the keys on their mount', () => {
  const mounts =
    '{ type: volume, target: /a, x-standby: 10s }, { type: bind, source: ./d, target: /d/, x-standby: 20s }';
  assert.deepEqual(settings(convertWeb(`volumes: [${mounts}]`, { tree: { 'd/f': 'x' } })), [
    'standby=10s',
    'standby=20s',
  ]);
  assert.throws(
    () => convertWeb('volumes: [{ type: bind, source: /d, target: /d, x-standby: 1m }]'),
    /not a volume/,
  );
  assert.throws(
    () =>
      convertWeb('volumes: [{ type: volume, source: d, target: /d, x-standby: 1m }]', {
        rest: 'volumes: { d: }',
      }),
    /belongs on the top-level volume d/,
  );
});

test('a wrong value is refused with its position', () => {
  for (const [keys, reason] of Object.entries({
    'x-standby: { evry: 1m }': 'did you mean "every"',
    'x-standby: { every: 60 }': 'a duration with a unit',
    'x-standby: { every: 0s }': 'at least 1s',
    'x-standby: true': 'such as {every: 1m}',
    'x-standby: ': 'is empty',
    'x-standby: { every: 1m, x-backup: {} }': 'unknown key "x-backup"',
    'standby: { every: 1m }': 'did you mean "x-standby"',
    'x-swarm: { backup: {} }': 'did you mean x-backup',
    'x-backup: { schedule: "@daily" }': 'needs the key "target"',
    'x-backup: { target: t, schedule: "" }': 'is empty',
    'x-backup: { target: t, schedule: nightly }': 'invalid schedule',
    'x-backup: { target: t, daily: 7 }': 'keep.daily',
    'x-backup: { target: t, keep: {} }': 'keeps no backup',
    'x-snapshot: { before: [] }': 'invalid before hook',
    'x-snapshot: { before: sync, service: db }': 'mounts the volume: web',
    'x-standby: 1m, labels: { swarm.volume.standby: 2m }': 'keep one',
  }))
    assert.throws(() => withVolume(keys), new RegExp(`compose.yaml:4:\\d+: .*${reason}`), keys);
});

test('a misspelt, misplaced or unused key gets a warning', () => {
  assert.match(withVolume('x-backups: {}').warnings.join(), /:4:.*did you mean x-backup\?/);
  assert.match(convertWeb('x-standby: 1m').warnings.join(), /:2:.*under a top-level volume/);
  assert.match(
    convertWeb('', { rest: 'x-standby: 1m' }).warnings.join(),
    /:3:.*under a top-level volume/,
  );
  const warnings = (volumes: string) =>
    loadFiles({
      'compose.yaml': `services: { web: { image: web } }\nvolumes: ${volumes}`,
    }).warnings.join();
  assert.match(warnings('{ data: { x-standby: 1m } }'), /:2:.*no service mounts the volume/);
  assert.throws(() => warnings('{ data: , x-standby: { every: 1m } }'), /:2:.*unknown key "every"/);
});
