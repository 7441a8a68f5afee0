import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { SwarmError } from '../../../../../common/base/errors.ts';
import { silentLogger } from '../../../../../common/log/logger.ts';
import { drainStatus, type ReadTx } from '../../../../../manager/index.ts';
import { Drainer } from '../../../../../manager/nodes/maintenance/drainer.ts';
import type { Node } from '../../../../../proto/gen/swarm/objects.ts';
import {
  NodeSpec_Availability as Availability,
  NodeSpec,
} from '../../../../../proto/gen/swarm/specs.ts';
import { runnerOf } from '../../../../support/run-controller.ts';
import { hangs, MoveBench, type ServiceOptions } from '../../data/records/move-bench.ts';

const nodeA = (tx: ReadTx) => tx.get('node', 'a') as Node;

/** The services run on node `a`, which the returned functions drain and activate. */
async function start(t: TestContext, ...services: [string, ServiceOptions?][]) {
  const bench = await MoveBench.start(t, ...services);
  const { store, clock, random, control } = bench;
  const drainer = runnerOf(Drainer, { store, clock, random, logger: silentLogger });
  await drainer.start();
  t.after(() => drainer.stop());
  return {
    bench,
    status: () => store.view((tx) => drainStatus(tx, nodeA(tx))),
    async drain(moveVolumes: boolean) {
      await control.drainNode({ nodeId: 'a', moveVolumes });
      await bench.run(10_000);
    },
    async activate() {
      const spec = NodeSpec.fromPartial({ availability: Availability.ACTIVE });
      await control.updateNode({ nodeId: 'a', version: store.view(nodeA).meta?.version, spec });
      await bench.run(10_000);
    },
  };
}

for (const step of ['copy', 'final', 'install'] as const) {
  test(`activating the node cancels its volume move in the step ${step}`, async (t) => {
    const { bench, status, drain, activate } = await start(t, ['db']);
    bench.steps[step] = hangs;
    await drain(true);
    assert.equal(bench.calls.at(-1)?.step, step);
    await activate();
    assert.deepEqual(
      [status().State, bench.running(), bench.owners(), bench.holds(), bench.calls.at(-1)?.step],
      ['none', ['db.1@a'], ['a/data: db.1'], [], 'discard'],
    );
  });
}

test('a failed volume move blocks the drain until the command is repeated', async (t) => {
  const { bench, status, drain } = await start(t, ['db']);
  bench.steps.check = () => Promise.reject(new SwarmError('SWM_FAILED_PRECONDITION', 'no space'));
  await drain(true);
  assert.match(status().Steps[0]?.Message ?? '', /^the move failed: no space/);
  bench.steps = {};
  await bench.run(60_000);
  assert.deepEqual([bench.calls.length, bench.running()], [1, ['db.1@a']]);
  await drain(true);
  assert.deepEqual(
    [status().State, bench.running(), bench.owners()],
    ['drained', ['db.1@b'], ['b/data: db.1']],
  );
});

test('repeating a drain without --move-volumes leaves no data behind', async (t) => {
  const { bench, drain } = await start(t, ['db', { policy: 'prefer' }]);
  bench.steps.copy = hangs;
  await drain(true);
  const before = bench.store.view(nodeA).drain;
  await drain(false);
  assert.deepEqual(bench.running(), ['db.1@a']);
  assert.deepEqual(bench.store.view(nodeA).drain, before);
});

test('the status reads the nodes once, however many volumes wait', async (t) => {
  const services = ['x', 'y', 'z'].map((name): [string, ServiceOptions] => [
    name,
    { volumes: [name] },
  ]);
  const { bench, drain } = await start(t, ...services);
  // Never a target, so only loading all nodes reads its tasks.
  await bench.changeNode('c', { spec: { availability: Availability.PAUSE } });
  bench.steps.copy = hangs;
  await drain(true);
  bench.store.view((tx) => {
    const find = t.mock.method(tx, 'find');
    drainStatus(tx, nodeA(tx));
    const loads = find.mock.calls.filter(({ arguments: [kind, by] }) => {
      return kind === 'task' && 'nodeId' in by && by.nodeId === 'c';
    });
    find.mock.restore();
    assert.equal(loads.length, 1);
  });
});
