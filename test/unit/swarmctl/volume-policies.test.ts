import { testCases } from './cases.ts';

const UPDATE = 'POST /volume-policies/update';
const Protection = {
  Volume: 'data',
  Home: 'a',
  Group: ['data', 'wal'],
  Standby: { Every: 60e9, Overdue: true, Copy: { Node: 'b', TakenAt: '2020-01-01T00:00:00Z' } },
};
const routes = {
  [UPDATE]: { json: Protection },
  'POST /volumes/create': { json: { Name: 'data' } },
  'GET /volumes': {
    json: {
      Volumes: [{ Name: 'data', Driver: 'local', Status: { Protection } }],
      ProtectedElsewhere: [{ Volume: 'far', Home: 'c', Backup: { Target: 't', Error: 'full' } }],
    },
  },
};
const args = (line: string) => `volume ${line}`.split(' ');

const SERVICE_UPDATE = 'POST /services/s1/update';
const mounting = (Labels: Record<string, string>, level = 4) => {
  const Mounts = [{ Type: 'volume', Source: 'data', Target: '/data' }];
  const Spec = { Name: 'web', Labels, TaskTemplate: { ContainerSpec: { Mounts } } };
  return {
    'GET /services': { json: [{ ID: 's1', Version: { Index: 1 }, Spec }] },
    'GET /info': { json: { Swarm: { FeatureLevel: level, NodeFeatureLevel: 4 } } },
    [SERVICE_UPDATE]: { json: {} },
  };
};

testCases('volume update --writers', [
  {
    args: args('update --writers many data'),
    routes: mounting({}),
    stdout: ['data'],
    stderr: /Updated service web/,
  },
  {
    args: args('update --writers many data'),
    routes: mounting({}, 3),
    code: 1,
    stderr: /requires feature level 4/,
  },
  {
    args: args('update --writers many data'),
    routes: mounting({ 'com.docker.stack.namespace': 'app' }),
    code: 1,
    stderr: /set "x-writers: many" on the volume/,
  },
  {
    args: args('update --writers many other'),
    routes: mounting({}),
    code: 1,
    stderr: /no service mounts volume other/,
  },
]);

testCases('standby and backup policies', [
  {
    args: args('ls'),
    routes,
    stdout: /NAME +STANDBY\nlocal +data +\w+s ago on b \(overdue\)\n$/,
    stderr: /HOME +BACKUP\nfar +c +none yet \(failing\)\n$/,
  },
  { args: args('ls -q'), routes, stdout: ['data'] },
  {
    args: args('update --standby 1m --snapshot-before= --no-backup data'),
    routes,
    sent: {
      [UPDATE]: {
        Volume: 'data',
        Labels: { 'swarm.volume.standby': '1m', 'swarm.volume.snapshot.before': '' },
        Remove: ['backup'],
      },
    },
    stdout: ['data'],
    stderr: /snapshotted with it: wal/,
  },
  ...['true', 'false'].map((value) => ({
    args: args(`update --${value === 'true' ? '' : 'no-'}snapshot-may-shrink data`),
    routes,
    sent: {
      [UPDATE]: {
        Volume: 'data',
        Labels: { 'swarm.volume.snapshot.may-shrink': value },
        Remove: [],
      },
    },
    stdout: ['data'],
    stderr: /snapshotted with it/,
  })),
  { args: args('update data'), stderr: /nothing to update/, code: 1 },
  { args: args('update --standby= data'), stderr: /--no-standby/, code: 1 },
  {
    args: args('create --standby soon data'),
    asked: [],
    stderr: /invalid standby interval/,
    code: 1,
  },
  {
    args: args('create --backup t data'),
    routes: {
      ...routes,
      [UPDATE]: { status: 400, json: { message: 'backup target t not found' } },
    },
    stderr: /target t not found\nVolume data exists, but its policy was not set/,
    code: 1,
  },
]);
