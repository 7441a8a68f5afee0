import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AUDIT_LIMITS } from '../../../../common/limits/audit.ts';
import { writeOnce } from '../../../../manager/admission/write.ts';
import { AuditRing } from '../../../../manager/store/audit-ring.ts';
import type { AuditTrail } from '../../../../manager/store/types.ts';
import { ChangeRecord } from '../../../../proto/gen/swarm/audit.ts';
import { RequestOrigin } from '../../../../proto/gen/swarm/origin.ts';
import { StoreTransaction } from '../../../../proto/gen/swarm/store.ts';
import { localStore } from '../../../support/local-store.ts';
import { seededRandom } from '../../../support/seeded-random.ts';
import { named } from './objects.ts';

const record = (id: number, user: string, bytes = 0): ChangeRecord =>
  ChangeRecord.fromPartial({ id: `${id}`, user, detail: 'x'.repeat(bytes) });
const ids = (trail: AuditTrail): string[] => trail.after(0).map((entry) => entry.record.id);

test("a record shares its change's entry, once under retries, and reaches every replica", async () => {
  for (const surviving of [0, 1]) {
    const { store, proposer } = localStore();
    const origin = RequestOrigin.fromPartial({ audit: record(1, 'ann') });
    const attempt = () =>
      writeOnce({ store, origin, request: { session: 'a', number: 1, settled: 1 } }, (tx) => {
        tx.create('service', named.service('s', 'web'));
        return 's';
      });
    proposer.hold();
    const lost = assert.rejects(attempt(), { code: 'SWM_LEADER_LOST' });
    proposer.lose(surviving);
    await lost;
    assert.equal(ids(store.auditTrail).length, surviving);
    proposer.lead();
    proposer.release();
    await attempt();
    const entries = proposer.log.map(({ data }) => StoreTransaction.decode(data));
    assert.deepEqual(
      entries.map(({ actions, audit }) => [actions.length, audit]),
      [[1, origin.audit]],
    );
    const [fromLog, fromSnapshot] = [localStore().store, localStore().store];
    for (const { index, data } of proposer.log) fromLog.apply(index, data);
    await fromSnapshot.restore(store.appliedIndex, store.snapshot());
    for (const { auditTrail } of [fromLog, fromSnapshot]) {
      assert.deepEqual(ids(auditTrail), ['1']);
      assert.deepEqual(auditTrail.after(0), store.auditTrail.after(0));
    }
  }
});

test("a flood stays within both limits, and evicts only its own user's records", () => {
  const { storedBytes, storedRecords } = AUDIT_LIMITS;
  for (const bytes of [0, 1_000]) {
    const ring = new AuditRing();
    const last = storedRecords.max + 100;
    for (let i = 1; i <= last; i++) ring.add(i, record(i, i <= 3 ? 'ann' : 'ci', bytes));
    const kept = ids(ring);
    assert.deepEqual([...kept.slice(0, 3), kept.at(-1)], ['1', '2', '3', `${last}`]);
    if (bytes === 0) assert.equal(kept.length, storedRecords.max);
    else assert.ok(kept.length * bytes <= storedBytes.max, `${kept.length} records`);
  }
});

test('a restored ring evicts the same records as the original', () => {
  const random = seededRandom(1);
  const [ring, copy] = [new AuditRing(), new AuditRing()];
  for (let i = 1; i <= 300; i++) {
    if (i === 150) for (const entry of ring.after(0)) copy.add(entry.index, entry.record, 65_536);
    const next = record(i % 50, `user${Math.floor(random.float() * 9)}`);
    ring.add(i, next, 65_536);
    if (i < 150) continue;
    copy.add(i, next, 65_536);
    assert.deepEqual(ids(copy), ids(ring));
  }
});
