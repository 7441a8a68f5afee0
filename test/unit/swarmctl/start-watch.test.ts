import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StartWatch } from '../../../swarmctl/service/progress/start-watch.ts';

function watching(reason: string) {
  const cause = { summary: 'db.1 waits', advice: 'Act.' };
  const outcome = { state: 'failed', reason, cause, graceMs: 30_000 };
  const api = { get: async <T>() => ({ services: [outcome] }) as T };
  return { outcome, watch: new StartWatch(api, 'db', 0) };
}

test('a command fails once data has been unavailable for 30 s in a row', async () => {
  const { outcome, watch } = watching('no-data');
  assert.equal(await watch.check(100), undefined);
  assert.equal(await watch.check(5_000), 'db.1 waits\nAct.');
  outcome.state = 'pending';
  await watch.check(40_000);
  outcome.state = 'failed';
  await watch.check(50_000);
  await assert.rejects(watch.check(80_000), /db\.1 waits\nAct\.\nNothing was cancelled/);
});

test('any other obstacle is reported, and waited for as in Docker', async () => {
  const { watch } = watching('unplaced');
  await watch.check(5_000);
  assert.equal(await watch.check(500_000), 'db.1 waits\nAct.');
});
