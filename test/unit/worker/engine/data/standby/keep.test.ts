import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { STACK_LABEL } from '../../../../../../common/api/stacks/stack.ts';
import { AS_ROOT } from '../transfer/trees.ts';
import { pathOn, signal, standbyPair } from './pair.ts';

test('a kept standby copy becomes one volume of its stack, despite retries', AS_ROOT, async (t) => {
  const { a, b, copier, sync } = await standbyPair(t, []);
  await a.volumes.create({ name: 'data', labels: { [STACK_LABEL]: 'shop' } });
  const { id: dataId, generation } = a.volumes.stampOf('data') ?? assert.fail();
  const write = (text: string) => {
    writeFileSync(pathOn(a, 'data', 'file'), text);
    return sync(text, [{ name: 'data', dataId, generation }]);
  };
  const keep = () => copier.keep({ nodeId: 'b', volume: 'data', snapshotId: 'latest' }, signal);
  const listed = async () => (await copier.list('b', signal)).map((one) => one.snapshotId);
  await write('old');
  await write('latest');
  t.mock.method(b.volumes.stamps, 'separate', () => Promise.reject(new Error('EIO')), { times: 1 });
  await assert.rejects(keep());
  assert.deepEqual(await listed(), ['latest']);
  await keep();
  assert.deepEqual(await listed(), []);
  await write('fresh');
  await keep();
  assert.deepEqual(await listed(), ['fresh']);

  const name = b.volumes
    .list()
    .map((one) => one.name)
    .join();
  assert.match(name, /^data\.replaced-\w+$/);
  assert.equal(readFileSync(pathOn(b, name, 'file'), 'utf8'), 'latest');
  assert.equal(b.volumes.stampOf(name)?.origin?.stack, 'shop');
  assert.ok(!b.volumes.stamps.isPrunable(name, {}));
  assert.notEqual(b.volumes.stampOf(name)?.id, dataId);
});
