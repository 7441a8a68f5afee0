// A source may report the seal of a final pass long after its move has ended.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { VOLUME_MOVE_LIMITS } from '../../../../../common/limits/volume-move.ts';
import { recordReport } from '../../../../../manager/nodes/dispatcher/reports/volume-reports.ts';
import { Session } from '../../../../../manager/nodes/dispatcher/session.ts';
import { ReportVolumesRequest } from '../../../../../proto/gen/swarm/dispatcher.ts';
import { VolumeMove_Phase as Phase, VolumeMove } from '../../../../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../../../../proto/gen/swarm/types.ts';
import { VolumeStamp_State as State, VolumeStamp } from '../../../../../proto/gen/swarm/volumes.ts';
import { hangs } from './move-bench.ts';
import { recordBench, USED_BY_DB } from './record-bench.ts';

/** `db` runs on `a`, whose move to `b` has begun its final pass. */
async function finalPass(t: TestContext, step: 'final' | 'install' = 'final') {
  const bench = await recordBench(t);
  await bench.report('a', USED_BY_DB);
  await bench.create();
  bench.steps[step] = hangs;
  const { id } = (await bench.move())();
  return Object.assign(bench, {
    cancel: () => bench.settled(bench.control.cancelVolumeMove({ moveId: id })),
    reportInstall: () =>
      bench.report('b', {
        ...USED_BY_DB,
        generation: 2,
        state: State.INCOMING,
        transfer: `${id}-0`,
      }),
    reportSeal: () =>
      bench.report('a', { ...USED_BY_DB, state: State.OUTGOING, transfer: `${id}-0` }),
  });
}

for (const step of ['final', 'install'] as const) {
  test(`a move that is cancelled in its step "${step}" is settled after later moves and an election`, async (t) => {
    const bench = await finalPass(t, step);
    await bench.cancel();
    bench.steps.check = () => Promise.reject(new Error('refused'));
    for (let i = 0; i < 3; i++) assert.equal((await bench.move())().phase, Phase.FAILED);
    await bench.newLeader();
    await bench.reportSeal();
    assert.deepEqual([bench.states(), bench.running()], [['a current'], ['db.1@a']]);
    // Moves that sealed nothing still replace each other.
    assert.equal(
      bench.store.view((tx) => tx.count('move')),
      2,
    );
  });
}

test('a source that was down during many other moves is settled when it returns', async (t) => {
  const bench = await finalPass(t);
  await bench.down('a');
  await bench.report('b', { id: 'y' }, 'other');
  const others = Array.from({ length: VOLUME_MOVE_LIMITS.records.max }, (_, at) =>
    VolumeMove.fromPartial({ id: `m${at}`, volumes: [`v${at}`], phase: Phase.COMPLETED }),
  );
  await bench.settled(bench.store.batch(others, (tx, move) => tx.create('move', move)));
  await bench.move('other', 'c', 'b');
  await bench.changeNode('a', { status: { state: NodeState.READY } });
  await bench.reportSeal();
  assert.deepEqual([bench.states(), bench.running()], [['a current', 'b current'], ['db.1@a']]);
});

test('the source does not wait for a target that went down before its full report', async (t) => {
  const bench = await finalPass(t, 'install');
  await bench.reportSeal();
  await bench.changeNode('b', { volumesUnreported: true });
  await bench.down('b');
  assert.deepEqual([bench.states(), bench.running()], [['a current'], ['db.1@a']]);
});

test('a restored store waits for the target, which may have the newer copy', async (t) => {
  const bench = await finalPass(t);
  await bench.reportSeal();
  await bench.changeNode('b', { volumesUnreported: true, predatesRestore: true });
  await bench.down('b');
  assert.deepEqual([bench.states(), bench.running()], [['a moving'], []]);
  await bench.changeNode('b', { status: { state: NodeState.READY } });
  const stamp = VolumeStamp.fromPartial({ ...USED_BY_DB, id: 'x', generation: 2 });
  await bench.send('b', { volumes: [{ name: 'data', stamp }], isFirst: true, isLast: true });
  assert.deepEqual([bench.states(), bench.running()], [['a stale', 'b current'], ['db.1@b']]);
});

test('a source that a late final pass seals again is sent the change again', async (t) => {
  const bench = await finalPass(t);
  await bench.reportSeal();
  await bench.cancel();
  const session = new Session('a', '');
  session.openAssignments();
  const { stamp } = bench.store.view((tx) => tx.get('claim', 'a/data'))!;
  const report = ReportVolumesRequest.fromPartial({ volumes: [{ name: 'data', stamp }] });
  await bench.settled(recordReport(bench, session, report));
  assert.deepEqual([...session.dirtyClaims], ['a/data']);
});

test('the installed copy of a source that has lost its data stays, and can be adopted', async (t) => {
  const bench = await finalPass(t, 'install');
  bench.steps.discard = hangs;
  await bench.reportSeal();
  await bench.reportInstall();
  await bench.send('a', { volumes: [{ name: 'data' }] });
  await bench.cancel();
  assert.ok(bench.store.view((tx) => [...tx.all('move')].every((move) => !move.needsCleanup)));
  await bench.adopt('b');
  await bench.report('b', {
    ...USED_BY_DB,
    ...bench.store.view((tx) => tx.get('claim', 'b/data')?.desiredStamp),
  });
  assert.deepEqual(bench.running(), ['db.1@b']);
});
