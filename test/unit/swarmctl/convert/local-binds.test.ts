import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { BIND_COPY_LIMITS } from '../../../../common/limits/bind-copies.ts';
import { expandTemplate, sampleScope } from '../../../../common/workloads/tasks/template.ts';
import { diskFiles } from '../../../../swarmctl/stack/convert/index.ts';
import { convert, convertWeb, memoryFiles, specOf } from './fixture.ts';

test('a file becomes a config that services share', () => {
  const service = '{ image: a, volumes: [./site.conf:/etc/site.conf] }';
  const conversion = convert(`services: { a: ${service}, b: ${service} }`, {
    tree: { 'site.conf': 'text' },
  });
  const [config, ...others] = conversion.spec.Configs;
  assert.deepEqual([atob(config?.Data ?? ''), others], ['text', []]);
  const { Configs, Mounts } = specOf(conversion, 'b').TaskTemplate.ContainerSpec ?? {};
  const File = { Name: '/etc/site.conf', UID: '0', GID: '0', Mode: 0o644 };
  assert.deepEqual([Configs, Mounts], [[{ ConfigName: config?.Name, File }], undefined]);
  assert.match(
    conversion.warnings[0] ?? '',
    /volumes\[0\]: tasks get a read-only copy of \.\/site\.conf/,
  );
});

test('a read-only directory becomes configs on a tmpfs, except below deeper mounts', () => {
  const tree = { 'src/a': 'a', 'src/lib/empty': '', 'src/cache/x': 'x', 'src/.git/HEAD': 'x' };
  const { container, spec } = convertWeb('volumes: [./src:/srv:ro, /srv/cache]', { tree });
  assert.deepEqual(
    container.Configs?.map(({ File }) => File?.Name),
    ['/srv/a', '/srv/lib/empty'],
  );
  assert.deepEqual(container.Mounts?.[0], {
    Type: 'tmpfs',
    Target: '/srv',
    TmpfsOptions: { Mode: 0o755 },
  });
  assert.deepEqual(
    spec.Configs.map(({ Name }) => Name),
    container.Configs?.map(({ ConfigName }) => ConfigName),
  );
  const empty = spec.Configs.find(({ Templating }) => Templating);
  assert.equal(
    expandTemplate(atob(empty?.Data ?? btoa('none')), sampleScope({ name: 'a', labels: {} })),
    '',
  );
});

test('a missing or empty directory becomes a volume', () => {
  const keys = 'volumes: [./data:/data]';
  const { container, warnings, web } = convertWeb(keys);
  assert.match(
    `${container.Mounts?.[0]?.Type} ${container.Mounts?.[0]?.Source}`,
    /^volume app_data-\w{8}$/,
  );
  assert.match(`${warnings}`, /\.\/data does not exist, so the volume app_data-/);
  assert.equal(web.UpdateConfig?.Order, 'stop-first');
  assert.deepEqual(convertWeb(keys, { tree: { 'data/.gitkeep': '' } }).web, web);
});

test('the build context is not mounted over an image that copies it', () => {
  const keys = 'build: ., volumes: [".:/code:ro"]';
  const built = convertWeb(keys, { tree: { Dockerfile: 'FROM a\nCOPY --chown=a . /code' } });
  assert.deepEqual([built.container.Mounts, built.spec.Configs], [undefined, []]);
  assert.match(`${built.warnings}`, /not mounted: the image is built from/);
  const bare = convertWeb(keys, { tree: { Dockerfile: 'FROM a' } });
  assert.equal(bare.container.Configs?.length, 1);
});

test('what cannot be copied is refused with a remedy', () => {
  const many = Array.from({ length: BIND_COPY_LIMITS.entries.max + 1 }, (_, i) => [`x/${i}`, 'a']);
  const large = 'a'.repeat(1_000_000);
  const cases: [string, Record<string, string>, RegExp][] = [
    ['x.conf', {}, /x\.conf does not exist\. Create it/],
    ['x', Object.fromEntries(many), /257 is over the limit of 256.*into the image/],
    ['x', { 'x/a': large + large }, /x\/a: 2000000 bytes is over the limit.*into the image/],
    ['x', { 'x/a': large, 'x/b': large, 'x/c': large }, /\.\/x: 3000000 bytes is over the limit/],
  ];
  for (const [source, tree, message] of cases) {
    assert.throws(() => convertWeb(`volumes: [./${source}:/x]`, { tree }), message);
  }
});

function onDisk(t: TestContext) {
  const root = mkdtempSync(join(tmpdir(), 'binds-'));
  t.after(() => rmSync(root, { recursive: true }));
  mkdirSync(join(root, 'x'));
  return {
    path: (name: string) => join(root, 'x', name),
    run: () => convertWeb(`volumes: [..${root}/x:/x:ro]`, { files: diskFiles }),
  };
}

test('modes are kept, private files are secrets, and links do not leave the directory', (t) => {
  const { path, run } = onDisk(t);
  for (const [name, mode] of Object.entries({ run: 0o755, key: 0o600, '../canary': 0o644 })) {
    writeFileSync(path(name), name);
    chmodSync(path(name), mode);
  }
  symlinkSync('../canary', path('outside'));
  symlinkSync('run', path('inside'));
  const { container, warnings } = run();
  const modes = (files = container.Configs) =>
    files?.map(({ File }) => `${File?.Name} ${File?.Mode.toString(8)}`).sort();
  assert.deepEqual(modes(), ['/x/inside 755', '/x/run 755']);
  assert.deepEqual(modes(container.Secrets), ['/x/key 600']);
  assert.match(`${warnings}`, /outside is not copied/);
});

test('a loop of links is refused', (t) => {
  const { path, run } = onDisk(t);
  symlinkSync('.', path('self'));
  assert.throws(() => run(), /volumes\[0\]: .*(over the limit|ELOOP)/);
});

const COMMANDS =
  /cluster migrate --from ssh:\/\/HOST --compose\n.*\n +sudo tar .* -C \/app\/x \. \| swarmctl volume import NODE\/(\S+)\n.*"\1:\/x(:ro)?"\n.* \1: \{ external: true \}$/;

test('data that is too large or unreadable gets the commands that bring it in', () => {
  const readable = memoryFiles({ 'x/a/b': 'b' });
  const denying = (method: keyof typeof readable, denied: string) => ({
    ...readable,
    [method]: (path: string, max: number) => {
      if (path !== denied) return readable[method](path, max);
      throw Object.assign(new Error('EACCES'), { code: 'EACCES', syscall: method, path });
    },
  });
  for (const files of [
    memoryFiles({ 'x/a': 'a'.repeat(2_000_000) }),
    denying('stat', '/app/x'),
    denying('list', '/app/x'),
    denying('list', '/app/x/a'),
    denying('stat', '/app/x/a/b'),
    denying('read', '/app/x/a/b'),
  ])
    for (const mode of ['rw', 'ro'])
      assert.throws(() => convertWeb(`volumes: [./x:/x:${mode}]`, { files }), COMMANDS);
});

test('a small database is not taken for project files', () => {
  const tree = { 'x/db': 'SQLite format 3\0rows' };
  const warningsOf = (mount: string) => `${convertWeb(`volumes: [${mount}]`, { tree }).warnings}`;
  for (const mount of ['./x:/x', './x/db:/db'])
    assert.match(warningsOf(mount), /x\/db is a database file.*cluster migrate/);
  assert.equal(warningsOf('./x:/x:ro'), '');
  const open = { ...tree, 'x/db-wal': 'rows' };
  assert.throws(() => convertWeb('volumes: [./x:/x]', { tree: open }), COMMANDS);
});
