import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { dataVersionOf } from '../../../../../../common/data/lineage.ts';
import { readJob, withNodeSession } from '../../../../../../swarmd/node-rpc/data/node-session.ts';
import { STANDBY_PATH } from '../../../../../../swarmd/node-rpc/protocol.ts';
import { accessTo } from '../transfer/nodes.ts';
import { AS_ROOT } from '../transfer/trees.ts';
import { pathOn, signal, standbyPair } from './pair.ts';

async function syncedPair(t: TestContext) {
  const { a, b, sync } = await standbyPair(t, ['data']);
  writeFileSync(pathOn(a, 'data', 'file'), 'rows');
  await sync('1');
  return {
    successor: dataVersionOf(a.volumes.stampOf('data') ?? assert.fail()),
    /** As a leader of any release may send it. */
    discard: (fields: object) =>
      withNodeSession(accessTo({ b }), signal, async (call) => {
        const line = JSON.stringify({ step: 'discard-standby', volumes: ['data'], ...fields });
        return readJob(await call('b', STANDBY_PATH, `${line}\n`), 'b');
      }),
    left: async () => ({
      standbys: (await b.standbys.list()).length,
      kept: b.volumes.list().map(({ name }) => readFileSync(pathOn(b, name, 'file'), 'utf8')),
    }),
  };
}

test(
  'a standby copy becomes a volume if the reason to discard it is absent or unknown',
  AS_ROOT,
  async (t) => {
    for (const reason of [undefined, { kind: 'of-a-later-release' }]) {
      const { discard, left } = await syncedPair(t);
      await discard({ reason });
      assert.deepEqual(await left(), { standbys: 0, kept: ['rows'] });
    }
  },
);

test('the successor that a leader of 0.4.0 sends counts as a reason', AS_ROOT, async (t) => {
  const { discard, left, successor } = await syncedPair(t);
  await discard({ successor });
  assert.deepEqual(await left(), { standbys: 0, kept: [] });
});

test('a standby copy stays unless the reason holds for it', AS_ROOT, async (t) => {
  const { discard, left } = await syncedPair(t);
  for (const kind of ['released', 'incomplete', 'void', 'promoted'])
    await assert.rejects(
      discard({ reason: { kind, snapshotId: '0' } }),
      /the standby copy of data/,
    );
  assert.deepEqual(await left(), { standbys: 1, kept: [] });
  await discard({ reason: { kind: 'released', snapshotId: '1' } });
  assert.deepEqual(await left(), { standbys: 0, kept: [] });
});
