import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { pino } from 'pino';
import type { Caller } from '../../../../../common/api/access/roles.ts';
import { unlessAborted } from '../../../../../common/async/abort.ts';
import { conflict } from '../../../../../common/base/errors.ts';
import { heartbeat } from '../../../../../common/data/backups/heartbeat.ts';
import type { KeptCopyNode, KeptCopyPort } from '../../../../../common/data/kept-copies.ts';
import type { Attempt } from '../../../../../manager/controller/controller.ts';
import type { KeptContext } from '../../../../../manager/data/kept/context.ts';
import { DuplicateRemover } from '../../../../../manager/data/kept/controller.ts';
import { originalsFor } from '../../../../../manager/data/kept/duplicates.ts';
import {
  listKeptCopies,
  ownsKeptCopy,
  removeKeptCopy,
} from '../../../../../manager/data/kept/operations.ts';
import { volumesOfStack } from '../../../../../manager/data/records/stack-volumes.ts';
import { copyProblems } from '../../../../../manager/health/findings/data/copy-findings.ts';
import { setHandedOver, setVolumeOwner } from '../../../../../manager/model/volumes/ownership.ts';
import { lastCopyWarnings } from '../../../../../manager/nodes/membership/last-copies.ts';
import { TaskState } from '../../../../../proto/gen/swarm/types.ts';
import {
  KeptCause,
  KeptCopy,
  KeptCopy_Reason as Reason,
  VolumeStamp_State as State,
  VolumeOrigin,
} from '../../../../../proto/gen/swarm/volumes.ts';
import { recordBench } from '../records/record-bench.ts';

/** Volume `data` of stack `shop` is live on node `a`. */
async function keptBench(t: TestContext) {
  const bench = await recordBench(t);
  const { store, clock, report } = bench;
  const origin = (stack: string) => VolumeOrigin.fromPartial({ stack });
  await report('a', { generation: 2, origin: origin('shop') });
  const removed: string[] = [];
  const sizes: Record<string, number> = {};
  const nodeOf = (nodeId: string): Partial<KeptCopyNode> => ({
    measure: async () => ({ bytes: sizes[nodeId] ?? 10, sinceMs: 0, hasContainers: false }),
    remove: async ({ name }) => void removed.push(`${nodeId}/${name}`),
  });
  const context: KeptContext = {
    clock,
    read: async (view) => store.view(view),
    keptCopies: (id) => nodeOf(id) as KeptCopyNode,
  };
  return {
    bench,
    context,
    removed,
    sizes,
    keep: (node: string, id: string, kept: Partial<KeptCopy>, stack = 'shop') =>
      report(
        node,
        { id, origin: origin(stack), kept: KeptCopy.fromPartial({ volume: 'data', ...kept }) },
        `data.replaced-${id}`,
      ),
    originals: (node: string, id: string) =>
      store
        .view((tx) => originalsFor(tx, `${node}/data.replaced-${id}`))
        .map(({ stamp }) => stamp.id),
    first: async () => (await listKeptCopies(context)).Copies[0]!,
  };
}

test('an original comes earlier, has the same owner, and is on a node that is up', async (t) => {
  const { bench, keep, originals } = await keptBench(t);
  const cause = KeptCause.STANDBY;
  await keep('b', '1', { cause });
  await keep('c', '2', { cause });
  await keep('a', '3', { cause: KeptCause.RESTORE });
  await keep('a', '4', {});
  await keep('a', '5', { cause, reason: Reason.EMPTIED });
  await keep('c', '0', { cause }, 'other');
  assert.deepEqual(originals('b', '1'), ['3', '4', '5']);
  for (const id of ['3', '4', '5']) assert.deepEqual(originals('a', id), []);
  await bench.down('a');
  assert.deepEqual([originals('b', '1'), originals('c', '2')], [[], ['1']]);
});

test('a confirmed copy stays if it is the fuller one, or has become current', async (t) => {
  const { bench, context, first, removed, sizes } = await keptBench(t);
  await bench.report('b', { state: State.MOVED });
  const { ID, Cause, Live, MayHaveUniqueWrites, Spared } = await first();
  assert.deepEqual(
    [Cause, Live, MayHaveUniqueWrites, Spared],
    ['move', 'a/data', false, undefined],
  );
  sizes['a'] = 1;
  await assert.rejects(removeKeptCopy(context, ID), /less than half/);
  await bench.adopt('b');
  await assert.rejects(removeKeptCopy(context, ID), /no longer a kept copy/);
  assert.equal((await first()).Cause, 'adoption');
  assert.deepEqual(removed, []);
});

test('a copy is spared while its live copy is emptied or unreachable', async (t) => {
  const { bench, context, first, keep } = await keptBench(t);
  const lineage = { snapshots: 1, branches: [{ id: 'b', first: 1 }], lastFull: 0, takenAtMs: 0 };
  await keep('b', '1', {
    reason: Reason.EMPTIED,
    version: { dataId: 'x', generation: 2, lineage },
  });
  const { ID } = await first();
  await bench.report('a', { generation: 2, lineage: { ...lineage, lastFull: 1 } });
  await assert.rejects(removeKeptCopy(context, ID), /a\/data was emptied/);
  await bench.down('a');
  await assert.rejects(removeKeptCopy(context, ID), /node a is unreachable/);
  assert.deepEqual((await listKeptCopies(context)).Warnings, ['node a is unreachable']);
});

test("a deployer removes only its stacks' copies", async (t) => {
  const { context, first, keep, removed } = await keptBench(t);
  await keep('b', '1', {});
  const { ID } = await first();
  const removeAs = (stack: string) =>
    removeKeptCopy(context, ID, (copy, tx) =>
      ownsKeptCopy(tx, { Role: 'deployer', Stacks: [stack] } as unknown as Caller, copy),
    );
  await assert.rejects(removeAs('other'), { code: 'SWM_NOT_FOUND' });
  await removeAs('shop');
  assert.deepEqual(removed, ['b/data.replaced-1']);
});

test("a node's removal tells a replaced copy from the live one", async (t) => {
  const { bench, keep } = await keptBench(t);
  await keep('b', '1', {});
  assert.match(
    bench.store.view((tx) => lastCopyWarnings(tx, 'b')).join(),
    /a replaced copy of volume data \(the live copy is on a\)/,
  );
});

test('a slow measurement times out only if its node is silent', async (t) => {
  const { bench, context, keep } = await keptBench(t);
  await keep('b', '1', {});
  const listWith = async (silentNode: string) => {
    const keptCopies: KeptCopyPort = (nodeId, signal, onHeartbeat) => ({
      ...context.keptCopies!(nodeId, signal, onHeartbeat),
      async measure() {
        const { stop } = heartbeat(bench.clock, 'transfer', () => onHeartbeat?.());
        if (nodeId === silentNode) stop();
        const walk = new Promise<void>((resolve) => bench.clock.setTimer(100_000, resolve));
        await unlessAborted(walk, signal).finally(stop);
        return { bytes: 10, sinceMs: 0, hasContainers: false };
      },
    });
    const list = listKeptCopies({ ...context, keptCopies });
    await bench.run();
    await bench.run(100_000);
    return (await list).Copies.map(({ Spared }) => Spared);
  };
  assert.deepEqual(await listWith(''), [undefined]);
  assert.deepEqual(await listWith('b'), ['node b is unreachable']);
});

test('the copy of a deleted volume names the command that removes it', async (t) => {
  const { bench, first, keep } = await keptBench(t);
  await keep('b', '1', {});
  await bench.send('a', { removed: ['data'] });
  assert.match((await first()).Spared ?? '', /no live copy.*volume rm b\/data.replaced-1$/);
  await bench.down('b');
  assert.equal((await first()).Spared, 'node b is unreachable');
});

test('the advice for a copy without a live copy is a command that removes it', async (t) => {
  const { bench, keep } = await keptBench(t);
  const advice = () => bench.store.view((tx) => copyProblems(tx, 'data'))[0]?.advice ?? '';
  await keep('b', '1', {});
  assert.match(advice(), /volume kept --remove b\//);
  await bench.send('a', { removed: ['data'] });
  assert.match(advice(), /volume rm b\/data.replaced-1/);
});

test('a stack owns the copies kept after a handover, and lists the earlier ones', async (t) => {
  const { bench, keep } = await keptBench(t);
  const version = { dataId: 'x', generation: 1, lineage: undefined };
  const fates = () => {
    const steps = bench.store.view((tx) => volumesOfStack(tx, 'stg'));
    let step = steps.next();
    while (!step.done) step = steps.next();
    return step.value.map((one) => (one.isExternal ? 'external' : (one.refusal ?? 'deleted')));
  };
  await keep('b', '1', { version }, '');
  await bench.store.update((tx) => {
    setVolumeOwner(tx, 'data', 'stg');
    setHandedOver(tx, 'data', true);
  });
  await keep('b', '1', { version, keptAtMs: 1 }, '');
  await keep('b', '2', { version }, '');
  await keep('b', '3', { version: { ...version, dataId: 'earlier' } }, '');
  const spared = 'it belongs to the admins';
  assert.deepEqual(fates(), ['deleted', spared, 'deleted', spared]);
});

test('a replaced copy is spared if an almost empty archive took its place', async (t) => {
  const { context, first, keep, sizes } = await keptBench(t);
  await keep('b', '1', {});
  Object.assign(sizes, { a: 40e6, b: 142e6 });
  await assert.rejects(removeKeptCopy(context, (await first()).ID), /less than half/);
});

test('a copy is spared until its service runs steadily with the live copy', async (t) => {
  const { bench, context, first, keep } = await keptBench(t);
  await bench.create();
  await keep('a', '1', {});
  const task = bench.tasks()[0]!;
  await bench.store.update((tx) =>
    tx.update('task', { ...task, status: { ...task.status!, state: TaskState.FAILED } }),
  );
  await assert.rejects(removeKeptCopy(context, (await first()).ID), /service db has failed/);
  await bench.run(7_000);
  assert.deepEqual(bench.running(), ['db.1@a']);
  assert.match((await first()).Spared ?? '', /has failed/);
  await bench.run(120_000);
  assert.equal((await first()).Spared, undefined);
});

for (const busy of ['a', 'b']) {
  test(`a duplicate goes at the next attempt if the copy on ${busy} was in use`, async (t) => {
    const { bench, context, keep, removed } = await keptBench(t);
    await keep('a', '1', { cause: KeptCause.RESTORE });
    await keep('b', '2', { cause: KeptCause.STANDBY });
    const inUse = new Set([busy]);
    const files = { fingerprint: 'f', layout: 'l', digest: 'd', scannedAtMs: 0 };
    const keptCopies: KeptCopyPort = (nodeId, ...rest) => ({
      ...context.keptCopies!(nodeId, ...rest),
      scan: async () => (inUse.delete(nodeId) ? Promise.reject(conflict('in use')) : files),
      pin: async () => files,
      unpin: async () => undefined,
    });
    const { store, clock } = bench;
    const remover = new DuplicateRemover({
      store,
      clock,
      logger: pino({ enabled: false }),
      keptCopies,
    });
    const attempt = () =>
      bench.settled(
        remover.reconcile({ kind: 'protection', id: 'data' }, { signal: t.signal } as Attempt),
      );
    await assert.rejects(attempt(), /in use/);
    await attempt();
    assert.deepEqual(removed, ['b/data.replaced-2']);
  });
}
