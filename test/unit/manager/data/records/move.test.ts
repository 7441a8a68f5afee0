import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sleep } from '../../../../../common/async/clock.ts';
import { SwarmError } from '../../../../../common/base/errors.ts';
import { resolveMoveSource } from '../../../../../manager/data/operations/sources/move/ends.ts';
import { claimVolume } from '../../../../../manager/model/volumes/claims.ts';
import { VolumeMove_Phase as Phase } from '../../../../../proto/gen/swarm/objects.ts';
import {
  NodeSpec_Availability as Availability,
  RestartPolicy_RestartCondition as Condition,
} from '../../../../../proto/gen/swarm/specs.ts';
import { NodeState } from '../../../../../proto/gen/swarm/types.ts';
import { hangs, MoveBench, type ServiceOptions } from './move-bench.ts';

const STEPS = ['check', 'copy', 'final', 'install'] as const;
const DOWN = { status: { state: NodeState.DOWN } };
const READY = { status: { state: NodeState.READY } };
const replicas = (count: number): ServiceOptions['mode'] => ({
  $case: 'replicated',
  replicated: { replicas: count },
});
const stepsOf = ({ calls }: MoveBench) => calls.map(({ step }) => step);

function assertOn(bench: MoveBench, node: string): void {
  assert.deepEqual(bench.owners(), [`${node}/data: db.1`]);
  assert.deepEqual(bench.running(), [`db.1@${node}`]);
  assert.deepEqual(bench.holds(), []);
}

test('the task runs during the copy and is stopped for the final pass, whatever its restart policy', async (t) => {
  const bench = await MoveBench.start(t, [
    'db',
    { task: { restart: { condition: Condition.NONE } } },
  ]);
  const seen: string[] = [];
  for (const step of STEPS)
    bench.steps[step] = async () => void seen.push(`${step} ${bench.running()}`);
  const move = await bench.move();
  assert.deepEqual(seen, ['check db.1@a', 'copy db.1@a', 'final ', 'install ']);
  assert.equal(move().phase, Phase.COMPLETED);
  assertOn(bench, 'b');
});

test('a move resumes after a write failed during an aborted leadership transfer', async (t) => {
  const bench = await MoveBench.start(t, ['db']);
  const refuse = () => Promise.reject(new SwarmError('SWM_NOT_LEADER', 'transferring'));
  const update = t.mock.method(bench.store, 'update');
  bench.steps.copy = async () => {
    if (stepsOf(bench).length === 2) update.mock.mockImplementationOnce(refuse);
  };
  const move = await bench.move();
  assert.equal(move().phase, Phase.COPYING);
  await bench.run(2_000);
  assert.equal(move().phase, Phase.COMPLETED);
  assertOn(bench, 'b');
});

test('volumes that share a slot move together, with every slot that uses them', async (t) => {
  const bench = await MoveBench.start(
    t,
    ['db', { volumes: ['data', 'wal'] }],
    ['archiver', { volumes: ['wal', 'archive'], policy: 'prefer' }],
    ['other', { volumes: ['other'] }],
  );
  const move = await bench.move();
  assert.deepEqual(move().volumes, ['data', 'wal', 'archive']);
  assert.deepEqual(bench.running(), ['archiver.1@b', 'db.1@b', 'other.1@a']);
});

test('a volume without a claim moves without getting one', async (t) => {
  const bench = await MoveBench.start(t);
  assert.equal((await bench.move())().phase, Phase.COMPLETED);
  assert.deepEqual(bench.owners(), []);
});

test('passes repeat while each takes at most half as long, and report progress', async (t) => {
  const bench = await MoveBench.start(t, ['db']);
  const durations = [20_000, 4_000, 3_000, 3_000];
  bench.steps.copy = async (options) => {
    await sleep(bench.clock, 600);
    options?.onProgress({ bytes: 1, totalBytes: 2, files: 3, totalFiles: 4 });
    await sleep(bench.clock, durations.shift() ?? 0);
  };
  const move = await bench.move();
  await bench.run(1_000);
  assert.deepEqual([move().progress?.pass, move().progress?.totalFiles], [1, 4]);
  await bench.run(30_000);
  assert.deepEqual(stepsOf(bench), ['check', 'copy', 'copy', 'copy', 'final', 'install']);
});

for (const step of STEPS) {
  test(`a new leader repeats "${step}" with a higher epoch, and completes the move`, async (t) => {
    const bench = await MoveBench.start(t, ['db']);
    bench.steps[step] = hangs;
    await bench.move();
    bench.steps = {};
    const [old] = bench.calls.splice(0);
    await bench.newLeader();
    await bench.run();
    assert.deepEqual(stepsOf(bench), STEPS.slice(STEPS.indexOf(step)));
    assert.ok(
      bench.calls.every(({ epoch }) => old && epoch > old.epoch),
      'the old leader is fenced',
    );
    assertOn(bench, 'b');
  });

  test(`a move that is cancelled or fails in "${step}" leaves the task on the source`, async (t) => {
    const bench = await MoveBench.start(t, ['db']);
    bench.steps[step] = hangs;
    const cancelled = await bench.move();
    await bench.control.cancelVolumeMove({ moveId: cancelled().id });
    await bench.run();
    assert.deepEqual([cancelled().phase, cancelled().needsCleanup], [Phase.CANCELLED, false]);
    assert.equal(stepsOf(bench).includes('discard'), step !== 'check');
    assertOn(bench, 'a');

    bench.steps[step] = () => Promise.reject(new SwarmError('SWM_RESOURCE_EXHAUSTED', 'disk full'));
    const failed = await bench.move();
    assert.deepEqual([failed().phase, failed().error], [Phase.FAILED, 'disk full']);
    assertOn(bench, 'a');
  });
}

test('a stalled or unreachable final pass fails within its timeout', async (t) => {
  const bench = await MoveBench.start(t, ['db']);
  bench.steps.final = hangs;
  const stalled = await bench.move();
  await bench.run(120_000);
  assert.equal(stalled().error, 'no progress for 120 s');
  assertOn(bench, 'a');

  bench.steps.final = () => Promise.reject(new SwarmError('SWM_UNAVAILABLE', 'no route'));
  const unreachable = await bench.move();
  await bench.run(30_000);
  assert.equal(unreachable().error, 'no route');
  assertOn(bench, 'a');
});

test('a target that goes down stays held until it is cleaned up, which a repeated move awaits', async (t) => {
  const bench = await MoveBench.start(t, ['db']);
  bench.steps.install = hangs;
  const failed = await bench.move();
  await bench.changeNode('b', DOWN);
  await bench.run();
  assert.deepEqual([failed().error, failed().needsCleanup], ['node b is down', true]);
  assert.deepEqual([bench.running(), bench.holds()], [['db.1@a'], ['b/data']]);

  bench.calls.length = 0;
  bench.steps = { discard: () => sleep(bench.clock, 2_000) };
  await bench.changeNode('b', READY);
  await bench.move();
  assert.deepEqual(stepsOf(bench), ['discard']);
  await bench.run(3_000);
  assertOn(bench, 'b');
});

test('a cleanup ends when its unreachable target is removed', async (t) => {
  const bench = await MoveBench.start(t, ['db']);
  bench.steps.install = () => Promise.reject(new SwarmError('SWM_INTERNAL', 'I/O error'));
  bench.steps.discard = () => Promise.reject(new SwarmError('SWM_UNAVAILABLE', 'no route'));
  const failed = await bench.move();
  await bench.store.update((tx) => tx.remove('node', 'b'));
  await bench.run(60_000);
  assert.deepEqual([failed().needsCleanup, bench.holds()], [false, []]);
});

for (const step of ['copy', 'final'] as const) {
  test(`a volume cannot be released during the ${step} step of its move`, async (t) => {
    const mode = { $case: 'replicated', replicated: { replicas: 0 } } as const;
    const bench = await MoveBench.start(t, ['db', { mode }]);
    const copy = { volume: 'data', nodeId: 'a' };
    await bench.store.update((tx) => claimVolume(tx, copy, [{ service: 'db', slot: 1 }]));
    bench.steps[step] = hangs;
    await bench.move();
    await assert.rejects(bench.control.releaseVolume(copy), /is being moved from a to b/);
    assert.deepEqual(bench.owners(), ['a/data: db.1']);
  });
}

test('a leader without the cluster API fails a move, and stops no task', async (t) => {
  const bench = await MoveBench.start(t, ['db']);
  await bench.newLeader({ hasClusterApi: false });
  assert.match((await bench.move())().error, /cluster-api is disabled/);
  assert.equal(bench.tasks().length, 1);
  assertOn(bench, 'a');
});

test('a target that is drained during the final pass does not become the owner', async (t) => {
  const bench = await MoveBench.start(t, ['db']);
  bench.steps.final = () => bench.changeNode('b', { spec: { availability: Availability.DRAIN } });
  assert.match((await bench.move())().error, /node b is drained/);
  assertOn(bench, 'a');
});

test('a repeated request attaches to the move, and resolves to the target after it', async (t) => {
  const bench = await MoveBench.start(t, ['db']);
  bench.steps.copy = () => sleep(bench.clock, 900);
  const sources = () =>
    ['data', 'a/data'].map(
      (name) => bench.store.view((tx) => resolveMoveSource(tx, name, 'b')).nodeId,
    );
  const first = await bench.move();
  assert.deepEqual(sources(), ['a', 'a']);
  await assert.rejects(bench.move('data', 'c'), /is being moved from a to b/);
  assert.equal((await bench.move())().id, first().id);
  await bench.run();
  assert.deepEqual(sources(), ['b', 'b']);
  await assert.rejects(
    bench.control.cancelVolumeMove({ moveId: first().id }),
    /already moved to b/,
  );
});

test('only four moves copy at a time', async (t) => {
  const bench = await MoveBench.start(t);
  bench.steps.copy = hangs;
  const moves = [];
  for (const volume of ['v1', 'v2', 'v3', 'v4', 'v5']) moves.push(await bench.move(volume));
  assert.equal(moves[4]?.().phase, Phase.QUEUED);
  await bench.control.cancelVolumeMove({ moveId: moves[0]?.().id ?? '' });
  await bench.run();
  assert.equal(moves[4]?.().phase, Phase.COPYING);
});

const engine = { engineVersion: '0.1.0' };
const REFUSALS: [RegExp, ServiceOptions, Parameters<MoveBench['changeNode']>[1]][] = [
  [/node b is down/, {}, DOWN],
  [/node b is drained/, {}, { spec: { availability: Availability.DRAIN } }],
  [/node b is paused/, {}, { spec: { availability: Availability.PAUSE } }],
  [/node b has feature level 1/, {}, { description: { hostname: 'b', engine, featureLevel: 1 } }],
  [
    /db.1 cannot run on b.*node.id!=b/,
    { task: { placement: { constraints: ['node.id!=b'] } } },
    {},
  ],
  [
    /db.[12] cannot run on b: it needs/,
    { mode: replicas(2), task: { resources: { reservations: { memoryBytes: 1e9 } } } },
    { description: { hostname: 'b', resources: { nanoCpus: 4e9, memoryBytes: 1.5e9 } } },
  ],
  [/the global service db/, { mode: { $case: 'global', global: {} } }, {}],
  [/whose tasks would not follow it/, { policy: 'any' }, {}],
];

for (const [message, service, target] of REFUSALS) {
  test(`refused without a write: ${message.source}`, async (t) => {
    const bench = await MoveBench.start(t, ['db', service]);
    await bench.changeNode('b', target);
    await bench.run();
    const index = bench.store.appliedIndex;
    await assert.rejects(bench.move(), message);
    assert.equal(bench.store.appliedIndex, index);
  });
}

test("an unknown target is refused, and so is one with another slot's copy", async (t) => {
  const bench = await MoveBench.start(t, ['db']);
  await bench.createService('other', { task: { placement: { constraints: ['node.id==b'] } } });
  await assert.rejects(bench.move('data', 'z'), /node z not found/);
  await assert.rejects(bench.move(), /node b has its own volume data, which belongs to other.1/);
});
