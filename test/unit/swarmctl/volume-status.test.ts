import { testCases } from './cases.ts';

const Status = { DataID: 'x', Generation: 2, State: 'stale', Home: 'b', Users: ['db.1'] };
const superseded = { ...Status, MayHaveUniqueWrites: true };
const copy = (Name: string, node: string) => ({
  Name,
  Node: { ID: `${node}id`, Name: node },
  Owners: [],
  ...Status,
});
const Volumes = [copy('data', 'a'), copy('/srv/db', 'a'), copy('/srv/db', 'b')];
const cluster = { 'GET /cluster/volumes': { json: { Volumes, Warnings: [] } } };

testCases('the status of volumes', [
  {
    args: ['volume', 'ls'],
    routes: {
      'GET /volumes': {
        json: { Volumes: [{ Name: 'data', Driver: 'local', Status: superseded }] },
      },
    },
    stdout:
      /^DRIVER +VOLUME NAME +STATE +HOME +GENERATION +USERS\nlocal +data +stale \(may have unique writes\) +b +2 +db\.1\n$/,
  },
  {
    args: ['volume', 'ls', '--cluster'],
    routes: cluster,
    stdout: /data +a +N\/A +stale +b +2 +db\.1/,
  },
  {
    args: [
      'volume',
      'inspect',
      '--cluster',
      '-f',
      '{{len .Copies}}',
      '/srv/db',
      'a//srv/db',
      'nope',
    ],
    routes: cluster,
    stdout: ['2', '1'],
    stderr: /no node has volume nope/,
    code: 1,
  },
  {
    args: ['volume', 'adopt', 'a/data'],
    routes: {
      'POST /volume-claims/adopt': {
        json: { Volume: 'a/data', Owners: ['db.1'], Superseded: ['b/data'] },
      },
    },
    sent: { 'POST /volume-claims/adopt': { Volume: 'a/data' } },
    stdout: ['a/data'],
    stderr: /the data of db\.1\.\nNow stale: b\/data\./,
  },
]);
