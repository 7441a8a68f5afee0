import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { DEADLINE_MS, eventually } from '../../../../../support/eventually.ts';
import { Lab, skipReason as skip } from '../../harness.ts';
import { isFrozen, runTask, shell, storedSnapshots, take } from './snapshot-lab.ts';

// Faults and real databases are in test/e2e/long/snapshot-*.test.ts.
test('a snapshot freezes the writers between its hooks', { skip }, async (t) => {
  const lab = await Lab.open();
  t.after(() => lab.close());
  const { engine } = lab;
  await runTask(engine, 'db', ['data:/data']);
  const bind = `${engine.volumes.inspect('data').mountpoint}:/data`;
  await runTask(engine, 'binder', [bind]);
  await runTask(engine, 'reader', ['data:/data:ro']);
  await runTask(engine, 'paused', ['data:/data']);
  await engine.pause('paused');
  const names = ['db', 'binder', 'reader', 'paused'];
  const frozen = () => names.filter((name) => isFrozen(engine, name)).join();
  const log = (word: string) => ['sh', '-c', `echo ${word} >>/data/log`];
  const seen = new Set<string>();
  lab.events.length = 0;

  const { volumes } = await take(engine, ['data'], {
    hooks: [{ service: 'db', before: log('before'), after: log('after'), timeoutMs: DEADLINE_MS }],
    onProgress: () => seen.add(frozen()),
    action: (dataOf) => assert.equal(readFileSync(join(dataOf('data'), 'log'), 'utf8'), 'before\n'),
  });
  assert.ok(seen.has('db,binder,paused'), [...seen].join(' '));
  assert.equal(frozen(), 'paused');
  assert.equal(volumes[0]?.files, 2);
  assert.equal(await shell(engine, 'db', 'cat /data/log'), 'before\nafter');
  assert.ok(!lab.events.some(({ action }) => action.includes('pause')));

  assert.deepEqual(storedSnapshots(lab), ['data']);
  await Promise.all(names.map((name) => engine.remove(name, { force: true, volumes: false })));
  await engine.volumes.remove('data', false);
  await eventually(() => assert.deepEqual(storedSnapshots(lab), []));
});

test('a snapshot marks a volume that has vanished as missing', { skip }, async (t) => {
  const lab = await Lab.open();
  t.after(() => lab.close());
  const { engine } = lab;
  await runTask(engine, 'db', ['data:/data']);
  rmSync(engine.volumes.inspect('data').mountpoint, { recursive: true });
  await assert.rejects(take(engine, ['data']), /volume data is missing/);
  assert.deepEqual([...engine.volumes.stamps.missing], ['data']);
});
