import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeEngine } from '../fake-engine.ts';
import { run } from '../run.ts';

test('cluster migrate and import --from start the same migration', async (t) => {
  const engine = await FakeEngine.start();
  t.after(() => engine.stop());
  const attempt = async (...command: string[]) => {
    const before = engine.asked.length;
    const flags = ['--from', engine.host, '--stack', 'shop', '--node', 'a=b', '--no-start', '-y'];
    const result = await run(engine, [...command, ...flags]);
    return { ...result, asked: engine.asked.slice(before).sort() };
  };
  const current = await attempt('cluster', 'migrate');
  assert.ok(current.asked.length > 0, `the target was not surveyed: ${current.stderr}`);
  assert.deepEqual(await attempt('import'), current);
});

test('only cluster migrate lists the options of a migration', async () => {
  const help = async (...command: string[]) =>
    (await run(undefined, [...command, '--help'])).stdout;
  assert.match(await help('cluster', 'migrate'), /--from <host>.*--stop-source/s);
  const ofImport = await help('import');
  assert.match(ofImport, /--change/);
  assert.doesNotMatch(ofImport, /--from|--stop-source|Docker Swarm/);
});

test('a migration requires --from, and takes nothing of an image import', async (t) => {
  const engine = await FakeEngine.start();
  t.after(() => engine.stop());
  const from = ['--from', engine.host];
  for (const [args, message] of [
    [['cluster', 'migrate'], /required option '--from <host>'/],
    [['import', '--dry-run'], /--dry-run requires --from: use "swarmctl cluster migrate/],
    [['import', ...from, 'shop'], /--from takes no file or name/],
    [['import', ...from, '-m', 'note'], /cannot be used with/],
    [['import'], /missing required argument 'file\|-'/],
  ] as const) {
    const { code, stderr } = await run(engine, args);
    assert.match(stderr, message);
    assert.notEqual(code, 0);
  }
});
