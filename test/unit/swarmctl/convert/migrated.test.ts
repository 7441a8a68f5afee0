import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type BindCopy,
  filesDigest,
  type MigratedBind,
  type MigrationRecord,
} from '../../../../common/stacks/migration-record.ts';
import type { Conversion } from '../../../../swarmctl/stack/convert/index.ts';
import { convert, convertWeb, memoryFiles, specOf } from './fixture.ts';

const env = { HOME: '/home/me', PWD: '/app' };
const digestOf = (name: string, text: string) => filesDigest(new Map([[name, Buffer.from(text)]]));
const recordOf = (...binds: MigratedBind[]): MigrationRecord => ({
  origin: 'old',
  binds,
  services: [],
});

function copied(source: string, target: string, copy: Partial<BindCopy> = {}): MigratedBind {
  const to = {
    volume: target === '/data' ? 'app_copy' : `app_${target.slice(1)}`,
    root: source,
    isFile: false,
    isWritten: true,
    ...copy,
  };
  return { service: 'app_web', source, target, to };
}

function mounts(conversion: Conversion, key = 'web'): string[] {
  return (specOf(conversion, key).TaskTemplate.ContainerSpec?.Mounts ?? []).map(
    ({ Type, Source = Type, Target, ReadOnly, VolumeOptions }) =>
      [Source, VolumeOptions?.Subpath, Target, ReadOnly && 'ro'].filter(Boolean).join(' '),
  );
}

const DATA = copied('/srv/wiki/data', '/data');

for (const [written, source] of [
  ['./data', '/srv/wiki/data'],
  ['../data', '/srv/data'],
  ['.', '/srv/wiki'],
  ['$PWD/data', '/srv/wiki/data'],
  ['$PWD', '/srv/wiki'],
  ['~/data', '/root/data'],
  ['$HOME/data', '/root/data'],
  ['/mnt/data/', '/mnt/data'],
] as const) {
  test(`a migrated bind of ${written} keeps its volume in another directory`, () => {
    for (const directory of [undefined, '/srv/wiki']) {
      const migration = { ...recordOf(copied(source, '/data')), directory };
      const result = convertWeb(`volumes: ["${written}:/data"]`, { migration, env });
      assert.deepEqual([mounts(result), result.warnings], [['app_copy /data'], []]);
    }
  });
}

test('another source ends the adaptation', () => {
  for (const source of ['./other', '/mnt/data']) {
    const result = convertWeb(`volumes: ["${source}:/data"]`, { migration: recordOf(DATA), env });
    assert.doesNotMatch(`${mounts(result)}`, /app_copy/);
  }
});

test('renamed and new services find the data, also inside it and around it', () => {
  const result = convert(
    `services:
      wiki: { image: a, volumes: ["./data:/data"] }
      images: { image: a, volumes: ["./data/img:/img:ro"] }
      backup: { image: a, volumes: [".:/all:ro"] }`,
    { migration: recordOf(DATA), tree: { README: 'a', 'data/huge': 'x'.repeat(3e6) } },
  );
  assert.deepEqual(mounts(result, 'wiki'), ['app_copy /data']);
  assert.deepEqual(mounts(result, 'images'), ['app_copy img /img ro']);
  assert.deepEqual(mounts(result, 'backup'), ['tmpfs /all', 'app_copy /all/data ro']);
});

test('unreadable local data is no obstacle', () => {
  const list = () => {
    throw Object.assign(new Error('EACCES'), { syscall: 'scandir' });
  };
  const files = { ...memoryFiles({ 'data/a': 'a' }), list };
  const result = convertWeb('volumes: ["./data:/data"]', { migration: recordOf(DATA), files });
  assert.deepEqual([mounts(result), result.warnings], [['app_copy /data'], []]);
});

test('an edited file reaches the tasks only through a read-only bind', () => {
  const migration = recordOf(
    copied('/srv/wiki/a.conf', '/conf', { isFile: true, digest: digestOf('a.conf', 'old') }),
  );
  const run = (mode: string, text: string) =>
    convertWeb(`volumes: ["./a.conf:/conf:${mode}"]`, { migration, tree: { 'a.conf': text } });
  assert.deepEqual(mounts(run('ro', 'old')), ['app_conf a.conf /conf ro']);
  assert.deepEqual(run('rw', 'old').warnings, []);
  assert.deepEqual(mounts(run('rw', 'new')), ['app_conf a.conf /conf']);
  assert.match(`${run('rw', 'new').warnings}`, /add :ro if it is configuration$/);
  const edited = run('ro', 'new');
  assert.deepEqual([mounts(edited), edited.container.Configs?.[0]?.File?.Name], [[], '/conf']);
  const deployed = new Map([['app_web', edited.web]]);
  assert.throws(
    () => convertWeb('volumes: ["./a.conf:/conf:ro"]', { migration, deployed }),
    /does not exist/,
  );
});

test('host paths and sockets stay mapped', () => {
  const migration = recordOf(
    { ...DATA, to: { hostPath: DATA.source } },
    {
      ...DATA,
      source: '/var/run/docker.sock',
      target: '/s',
      to: { hostPath: '/run/swarm/swarmd.sock' },
    },
  );
  const result = convertWeb('volumes: ["./data:/data", "./data/a:/a", "/var/run/docker.sock:/s"]', {
    migration,
  });
  assert.deepEqual(mounts(result), [
    '/srv/wiki/data /data',
    '/srv/wiki/data/a /a',
    '/run/swarm/swarmd.sock /s',
  ]);
});

test('placement is adapted until the file decides it', () => {
  const constraints = [['node.hostname != old', 'node.hostname!=new']] as const;
  const migration = {
    ...recordOf(DATA),
    services: [{ name: 'app_web', constraints, pins: ['node.id==n1'], anonymous: ['/db'] }],
  };
  const run = (constraint: string, policy = '') =>
    convertWeb(
      `volumes: [{ type: bind, source: ./data, target: /data, ${policy} }], deploy: { placement: { constraints: [${constraint}] } }`,
      { migration },
    );
  const placed = (...args: Parameters<typeof run>) =>
    run(...args).web.TaskTemplate.Placement?.Constraints;
  assert.deepEqual(mounts(run('')), ['app_copy /data', 'volume /db']);
  assert.deepEqual(placed('node.hostname != old'), ['node.hostname!=new', 'node.id==n1']);
  assert.deepEqual(placed('node.hostname==other'), ['node.hostname==other']);
  assert.equal(placed('', 'x-writers: many'), undefined);
  const [mount] = run('', 'x-backup: { target: vault }').container.Mounts ?? [];
  assert.ok(Object.values(mount?.VolumeOptions?.Labels ?? {}).includes('vault'));
});

test("without a record, a bind of Docker's deploy stays if only the directory differs", () => {
  const run = (source: string, more = {}) => {
    const Mounts = [{ Type: 'bind', Source: DATA.source, Target: '/data', ...more }];
    const deployed = new Map([
      ['app_web', { TaskTemplate: { ContainerSpec: { Image: 'web', Mounts } } }],
    ]);
    return `${mounts(convertWeb(`volumes: ["${source}:/data"]`, { deployed }))}`;
  };
  assert.equal(run('./data'), '/srv/wiki/data /data');
  assert.equal(run('/mnt/data'), '/mnt/data /data');
  assert.match(run('./other'), /^app_other/);
  assert.match(run('./data', { BindOptions: { CreateMountpoint: true } }), /^app_data/);
});

test("a migrated service keeps Docker's update defaults until its tasks are replaced", () => {
  const { UpdateConfig, RollbackConfig: _, ...docker } = convertWeb('').web;
  const setup = { migration: recordOf(), deployed: new Map([['app_web', docker]]) };
  const { web, deferred } = convertWeb('', setup);
  assert.deepEqual(web, docker);
  assert.deepEqual(convertWeb('', { ...setup, replaced: deferred }).web.UpdateConfig, UpdateConfig);
});

test('stale local files do not replace data that another stack writes', () => {
  const migration = recordOf(copied(DATA.source, '/data', { volume: 'other_data', digest: 'old' }));
  const result = convertWeb('volumes: ["./data:/data:ro"]', { migration, tree: { 'data/a': 'a' } });
  assert.deepEqual(mounts(result), ['other_data /data ro']);
});

test('the advice for a directory of data and configuration delivers one file, and keeps the data', () => {
  const setup = {
    migration: recordOf(copied(DATA.source, '/data', { digest: 'old' })),
    tree: { 'data/app.ini': 'new', 'data/app.db': 'stale' },
  };
  const [, advised = ''] =
    /its own mount, (".*")/.exec(`${convertWeb('volumes: ["./data:/data"]', setup).warnings}`) ??
    [];
  const result = convertWeb(
    `volumes: ["./data:/data", ${advised.replaceAll('FILE', 'app.ini')}]`,
    setup,
  );
  assert.deepEqual(
    [mounts(result), result.container.Configs?.map(({ File }) => File?.Name)],
    [['app_copy /data'], ['/data/app.ini']],
  );
});

test('an edit of read-only files is deployed or warned of, whatever their path and size', () => {
  const run = (written: string, source: string, tree: Record<string, string>) =>
    convertWeb(`volumes: ["${written}:/www:ro"]`, {
      env,
      tree,
      migration: recordOf(copied(source, '/www', { isWritten: false, digest: 'old' })),
    });
  assert.equal(
    run('$PWD/www', '/srv/wiki/www', { 'www/a': 'new' }).container.Configs?.[0]?.File?.Name,
    '/www/a',
  );
  for (const { warnings } of [
    run('/mnt/www', '/mnt/www', { '/mnt/www/a': 'new' }),
    run('./www', '/srv/wiki/www', { 'www/a': 'x'.repeat(3e6) }),
  ])
    assert.match(`${warnings}`, /do not reach the tasks.*volume import --force --stop app_www/);
});
