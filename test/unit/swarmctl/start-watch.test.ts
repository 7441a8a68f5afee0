import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StartWatch } from '../../../swarmctl/service/progress/start-watch.ts';

function watching(kind: string) {
  const finding = { kind, severity: 'error', summary: 'db.1 waits', advice: 'Act.', task: {} };
  const api = { get: async <T>() => ({ findings: [finding] }) as T };
  return { finding, watch: new StartWatch(api, 'db', 0) };
}

test('a command fails once data has been unavailable for 30 s in a row', async () => {
  const { finding, watch } = watching('volume-unavailable');
  assert.equal(await watch.check(100), undefined);
  assert.equal(await watch.check(5_000), 'db.1 waits\nAct.');
  finding.severity = 'warning';
  await watch.check(40_000);
  finding.severity = 'error';
  await watch.check(50_000);
  await assert.rejects(watch.check(80_000), /db\.1 waits\nAct\.\nNothing was cancelled/);
});

test('any other obstacle is reported, and waited for as in Docker', async () => {
  const { watch } = watching('unschedulable');
  await watch.check(5_000);
  assert.equal(await watch.check(500_000), 'db.1 waits\nAct.');
});
