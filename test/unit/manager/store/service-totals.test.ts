import assert from 'node:assert/strict';
import { test } from 'node:test';
import { randomInt } from '../../../../common/base/random.ts';
import { totalsOverLimits } from '../../../../manager/admission/service/limits.ts';
import { addTotals, totalsOf } from '../../../../manager/store/service-totals.ts';
import { Table } from '../../../../manager/store/table.ts';
import type { ReadTx, WriteTx } from '../../../../manager/store/types.ts';
import { Service } from '../../../../proto/gen/swarm/objects.ts';
import { ServiceSpec } from '../../../../proto/gen/swarm/specs.ts';
import { localStore } from '../../../support/local-store.ts';
import { seededRandom } from '../../../support/seeded-random.ts';

function assertTotals(tx: ReadTx): void {
  const shares = Array.from(tx.all('service'), ({ spec }) => totalsOf(tx, spec));
  assert.deepEqual(
    tx.serviceTotals(),
    shares.reduce((a, b) => addTotals(a, b), totalsOf(tx, undefined)),
  );
}

test('the totals of services follow committed, proposed, undone and drafted writes', async () => {
  const { store } = localStore();
  const random = seededRandom(1);
  const write = (tx: WriteTx) => {
    const id = `s${randomInt(random, 0, 5)}`;
    const replicas = randomInt(random, 0, 9);
    const mode = replicas
      ? { $case: 'replicated' as const, replicated: { replicas } }
      : { $case: 'global' as const, global: {} };
    const spec = ServiceSpec.fromPartial({ annotations: { name: id }, mode });
    const stored = tx.get('service', id);
    if (!stored) tx.create('service', Service.fromPartial({ id, spec }));
    else if (random.float() < 0.3) tx.remove('service', id);
    else tx.update('service', { ...stored, spec });
    if (random.float() < 0.5) assertTotals(tx);
  };
  for (let round = 0; round < 50; round++) {
    const undone = store.update((tx) => {
      write(tx);
      throw new Error('undone');
    });
    await Promise.all([assert.rejects(undone, /undone/), store.update(write), store.update(write)]);
    const index = store.appliedIndex;
    write(store.draft());
    assert.equal(store.appliedIndex, index);
    store.view(assertTotals);
  }
});

test('checking the limits of one service visits no other', () => {
  localStore().store.view((tx) => {
    tx.all = () => assert.fail('all services were visited');
    assert.deepEqual([...totalsOverLimits(tx, 'a', ServiceSpec.fromPartial({}))], []);
  });
});

test("a draft's totals cost the same however many writes it has", async (t) => {
  const { store } = localStore();
  const ids = Array.from({ length: 200 }, (_, index) => `s${index}`);
  const serviceOf = (id: string) =>
    Service.fromPartial({ id, spec: { annotations: { name: id } } });
  await store.batch(ids, (tx, id) => tx.create('service', serviceOf(id)));
  const draft = store.draft();
  const lookups = t.mock.method(Table.prototype, 'get');
  for (const [index, id] of ids.entries()) {
    draft.remove('service', id);
    assert.equal(draft.count('service'), ids.length - index - 1);
    draft.serviceTotals();
  }
  const count = lookups.mock.callCount();
  assert.ok(count < 10 * ids.length, `${count} lookups`);
  // A draft outlives commits, which may remove what it shadows.
  await store.update((tx) => {
    tx.remove('service', 's0');
    tx.create('service', serviceOf('later'));
  });
  assert.equal(draft.count('service'), 1);
  assertTotals(draft);
});
