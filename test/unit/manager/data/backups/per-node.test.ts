import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { BackupRun_Phase as Phase } from '../../../../../proto/gen/swarm/backups.ts';
import { volumeService } from '../../store/volume-service.ts';
import { backupBench, HOUR } from './backup-bench.ts';

/** The global service `agent` has the volumes `index` and `logs` on the nodes `a` and `b`. */
async function agentBench(t: TestContext) {
  const bench = await backupBench(t);
  const spec = volumeService({ name: 'agent', volumes: ['index', 'logs'] });
  await bench.control.createService({ spec: { ...spec, mode: { $case: 'global', global: {} } } });
  for (const node of ['a', 'b'])
    for (const name of ['index', 'logs']) await bench.report(node, { id: `${node}-${name}` }, name);
  const labels = { 'swarm.volume.backup': 'nas', 'swarm.volume.backup.schedule': '@hourly' };
  await bench.settled(bench.control.updateVolumePolicies({ volume: 'logs', labels, remove: [] }));
  return bench;
}

test('a per-node volume is backed up on each node, and one that is down fails the run but spares the others', async (t) => {
  const bench = await agentBench(t);
  const stored = () => bench.executor.backups.splice(0).map((one) => `${one.series}/${one.volume}`);
  await bench.run(HOUR);
  assert.deepEqual(stored(), ['a/index', 'a/logs', 'b/index', 'b/logs']);
  await bench.down('a');
  const run = await bench.backUp('logs');
  assert.deepEqual([stored(), run().phase], [['b/index', 'b/logs'], Phase.FAILED]);
  assert.match(run().error, /^on a: .*is down/);
});

test("a restore replaces one node's copies with that node's backup", async (t) => {
  const bench = await agentBench(t);
  await bench.backUp('logs');
  await assert.rejects(bench.restore({ volume: 'logs' }), /backups from a, b/);
  const [, { id: backupId = '' } = {}] = bench.executor.backups;
  for (const request of [{ nodeId: 'a' }, { backupId }]) {
    const run = (await bench.restore({ volume: 'logs', ...request }))();
    assert.deepEqual(
      [run.phase, run.nodeId, run.volumes[0]?.backupId],
      [Phase.COMPLETED, 'a', backupId],
    );
  }
  await bench.restore({ volume: 'logs', backupId, nodeId: 'c' });
  assert.deepEqual(bench.states(), [
    ...Array(4).fill('a current'),
    ...Array(2).fill('b current'),
    ...Array(2).fill('c current'),
  ]);
  assert.equal(bench.claim('b/logs')?.stamp?.generation, 1);
});
