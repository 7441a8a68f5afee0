import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { prepareData } from '../../../../swarmctl/cluster/migrate/apply/volumes.ts';
import type { Session } from '../../../../swarmctl/cluster/migrate/session.ts';
import { engines, mount, plan, service, task, volume } from './swarms.ts';

test('a copy is abandoned if a task uses the volume during the upload', async () => {
  const { batch = assert.fail() } = plan({
    services: [service('db', [mount('data')])],
    tasks: [task('db', 'old-2')],
    engines: engines([volume('data')]),
  });
  const Users: string[] = [];
  const api = {
    get: async () => ({ Labels: batch.copies[0]?.labels, Status: { Users } }),
    post: async () => ({}),
    stream: async () => Readable.from(['archive']),
    async upload(_method: string, _path: string, body: Readable) {
      Users.push('db.1');
      await body.toArray();
      return Readable.from(['{"Warnings": []}']);
    },
  };
  const context = { out: { write() {} } };
  const session = { context, cluster: api, engines: new Map([['id-old-2', { api }]]) };
  const copy = await prepareData(session as unknown as Session, batch);
  await assert.rejects(copy(), /has been created or used since the plan/);
});
