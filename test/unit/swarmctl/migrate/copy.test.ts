import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { inheritedName, LABELS_COMMENT } from '../../../../common/data/volume-archive.ts';
import { TarReader } from '../../../../common/formats/tar/reader.ts';
import { endMarker, packBytes } from '../../../../common/formats/tar/writer.ts';
import { prepareData } from '../../../../swarmctl/cluster/migrate/apply/volumes.ts';
import { derivedName } from '../../../../worker/agent/container/hostnames/rules.ts';
import { engines, mount, plan, service, task, volume } from './swarms.ts';

/** A target with at most one volume, which only a whole upload creates. */
function bench() {
  const db = service('db', [mount('data')]);
  const { batch = assert.fail() } = plan({
    services: [db],
    tasks: [task('db', 'old-2')],
    engines: engines([volume('data')]),
  });
  const state = {
    volume: undefined as { Labels?: object; Status: { Users: string[] } } | undefined,
    uploads: 0,
    version: 1,
    onUpload() {},
  };
  const cluster = {
    get: async () => state.volume,
    async delete() {
      state.volume = undefined;
    },
    async upload(_method: string, _path: string, body: Readable) {
      assert.equal(Boolean(state.volume), false);
      state.onUpload();
      const tar = new TarReader(body);
      for await (const _ of tar.members());
      state.volume = {
        Labels: JSON.parse(tar.globals.get('comment')!.slice(LABELS_COMMENT.length)),
        Status: { Users: [] },
      };
      state.uploads++;
      return Readable.from(['{"Warnings": []}']);
    },
  };
  const api = {
    get: async () => ({}),
    post: async () => ({}),
    stream: async () => Readable.from([packBytes('file', 'rows'), endMarker()]),
  };
  const control = {
    inspect: async () => ({ service: { ...db, Version: { Index: state.version } } }),
  };
  const session = {
    context: { out: { write() {} } },
    cluster,
    control,
    engines: new Map([['id-old-2', { api }]]),
  };
  return { state, copy: async () => (await prepareData(session as never, batch))() };
}

test('a copy is reused until a writer has run, and a used one is never replaced', async () => {
  const { state, copy } = bench();
  await copy();
  await copy();
  assert.equal(state.uploads, 1);
  state.version++;
  await copy();
  assert.equal(state.uploads, 2);
  state.version++;
  state.volume?.Status.Users.push('db.1');
  await assert.rejects(copy(), /has been created or used since the plan/);
});

test('a copy is abandoned if a task creates the volume during the upload', async () => {
  const { state, copy } = bench();
  state.onUpload = () => {
    state.volume = { Status: { Users: ['db.1'] } };
  };
  await assert.rejects(copy(), /has been created or used since the plan/);
});

test('an inherited host name is filed under the slot that the agent looks for', () => {
  const { slot } = derivedName(
    { serviceAnnotations: { name: 'mq' }, slot: 2 } as never,
    { config: {} } as never,
  );
  assert.match(inheritedName('mq', 2, 'a'.repeat(12)), new RegExp(`^${slot}\\w{6}a{12}$`));
});
