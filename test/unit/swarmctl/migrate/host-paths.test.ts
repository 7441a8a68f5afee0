import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Mount } from '../../../../common/api/docker/service-spec.ts';
import { mountsOf } from '../../../../swarmctl/cluster/migrate/plan/workloads.ts';
import { engines, plan, service, task } from './swarms.ts';

const bind = (Source: string, Target = '/data', ReadOnly = false) => ({
  Type: 'bind',
  Source,
  Target,
  ReadOnly,
});

function wiki(mounts: Record<string, Mount[]>, hosts: Record<string, string> = {}) {
  const names = Object.keys(mounts);
  return {
    services: names.map((key) => service(`wiki_${key}`, mounts[key])),
    tasks: names.map((key) => task(`wiki_${key}`, hosts[key] ?? 'old-2')),
  };
}

const shown = ({ batch }: ReturnType<typeof plan>) =>
  batch?.services
    .flatMap(({ spec }) => mountsOf(spec))
    .map(
      ({ Source, Target, VolumeOptions }) =>
        `${Source?.replace(/-\w{8}$/, '')}/${VolumeOptions?.Subpath ?? ''} ${Target}`,
    );

test('binds within a written directory share its one copy, and their readers stop too', () => {
  const result = plan(
    wiki({ app: [bind('/srv/a')], web: [bind('/srv/a/up', '/www', true), bind('/srv/ab', '/b')] }),
  );
  assert.deepEqual(shown(result), ['wiki_srv-a/ /data', 'wiki_srv-a/up /www', 'wiki_srv-ab/ /b']);
  assert.equal(result.copies?.length, 2);
  assert.equal(
    plan(wiki({ app: [bind('/srv/a')], web: [bind('/srv/a/up', '/www', true)] })).batch?.writers
      .length,
    2,
  );
});

test('a read-only directory keeps seeing the written one below it, which is copied once', () => {
  const result = plan(wiki({ app: [bind('/srv/a/up')], web: [bind('/srv/a', '/www', true)] }));
  assert.deepEqual(shown(result), [
    'wiki_srv-a-up/ /data',
    'wiki_srv-a/ /www',
    'wiki_srv-a-up/ /www/up',
  ]);
  assert.deepEqual(
    result.batch?.copies.map((copy) => copy.bind?.hidden),
    [[], ['up']],
  );
});

test('a file is mounted from its volume, and a socket is not copied', () => {
  const source = (kind: 'file' | 'other') => ({
    ...wiki({ app: [bind('/srv/acme.json')] }),
    paths: new Map([['id-old-2//srv/acme.json', { kind }]]),
  });
  assert.deepEqual(shown(plan(source('file'))), ['wiki_srv-acme-json/acme.json /data']);
  assert.match(plan(source('other')).text, /BLOCKED: .*is not copied/);
});

test('a written path on several nodes is never split into copies', () => {
  const { text, copies } = plan(
    wiki({ app: [bind('/mnt/nfs')], web: [bind('/mnt/nfs/up', '/www', true)] }, { web: 'old-1' }),
  );
  assert.deepEqual(copies, []);
  assert.match(text, /BLOCKED: .*--use-existing \/mnt\/nfs$/m);
});

test('a stack with a bind is only rehearsed without --stop-source', () => {
  for (const readOnly of [false, true]) {
    const { batch } = plan(
      wiki({ app: [bind('/srv/a', '/data', readOnly)] }),
      {},
      { stopSource: false },
    );
    assert.deepEqual([batch?.isRehearsal, batch?.blockers.size], [true, 0]);
  }
});

test('other writers below a copied path block it', () => {
  const source = wiki({ app: [bind('/srv/a')] });
  const Mounts = [{ Type: 'bind', Source: '/srv/a/in', Destination: '/d', RW: true }];
  const container = {
    Id: 'c',
    ImageID: '',
    Names: ['/ftp'],
    State: 'running',
    Labels: null,
    Mounts,
  };
  assert.match(
    plan({ ...source, engines: engines([], [container]) }).text,
    /BLOCKED: the standalone container ftp/,
  );
  const both = {
    services: [...source.services, service('ftp', [bind('/srv/a/in')])],
    tasks: [...source.tasks, task('ftp', 'old-2')],
  };
  assert.match(plan(both, {}, { stack: ['wiki'] }).text, /BLOCKED: ftp also writes/);
});

test('a path that another stack has brought is mounted from its volume, and never copied twice', () => {
  const Labels = { 'swarmctl.import.origin': 'old/id-old-2//srv/a' };
  const volumes = [{ Name: 'other', Driver: 'local', Labels, nodeId: 'id-new-2' }];
  const mounting = (path: string) => plan(wiki({ app: [bind(path, '/data', true)] }), { volumes });
  assert.deepEqual(shown(mounting('/srv/a')), ['other/ /data']);
  for (const path of ['/srv', '/srv/a/up'])
    assert.match(mounting(path).text, /BLOCKED: .* overlaps old-2:\/srv\/a,/);
});
