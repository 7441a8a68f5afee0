import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../../../common/async/clock.ts';
import { MemoryStore } from '../../../../manager/store/memory-store.ts';
import { Requests } from '../../../../manager/store/requests.ts';
import type { RequestId, Store, WriteTx } from '../../../../manager/store/types.ts';
import { LocalProposer } from '../../../support/local-proposer.ts';
import { localStore } from '../../../support/local-store.ts';
import { named } from './objects.ts';

const REQUEST: RequestId = { session: 'a', number: 1, settled: 1 };
let made = 0;
const create = (tx: WriteTx) => {
  const id = `s${++made}`;
  tx.create('service', named.service(id, `web-${id}`));
  return id;
};
const count = (store: Store) => store.view((tx) => tx.count('service'));

test('a request that comes again is carried out once, also while the first is under way', async () => {
  const { store, proposer } = localStore();
  proposer.hold();
  const attempts = [store.updateOnce(REQUEST, create), store.updateOnce(REQUEST, create)];
  assert.equal(proposer.inFlight, 1);
  proposer.release();
  const [first, second] = await Promise.all(attempts);
  assert.equal(first, second);
  assert.equal(await store.updateOnce(REQUEST, create), first);
  assert.equal(count(store), 1);
  await store.updateOnce({ ...REQUEST, number: 2 }, create);
  assert.equal(count(store), 2);
});

test('a leader knows what the one before it did for a request, and what it did not', async () => {
  for (const surviving of [0, 1]) {
    const { store, proposer } = localStore();
    proposer.hold();
    const lost = assert.rejects(store.updateOnce(REQUEST, create), { code: 'SWM_LEADER_LOST' });
    proposer.lose(surviving);
    await lost;
    assert.equal(count(store), surviving);
    proposer.lead();
    proposer.release();
    await store.updateOnce(REQUEST, create);
    assert.equal(count(store), 1);
  }
});

test('followers know the requests, from the log and from a snapshot', async () => {
  const leader = localStore();
  const id = await leader.store.updateOnce(REQUEST, create);
  const fromLog = newLeader();
  for (const { index, data } of leader.proposer.log) fromLog.apply(index, data);
  assert.equal(await fromLog.updateOnce(REQUEST, create), id);
  const fromSnapshot = newLeader();
  await fromSnapshot.restore(1, leader.store.snapshot());
  assert.equal(await fromSnapshot.updateOnce(REQUEST, create), id);
  assert.equal(count(fromSnapshot), 1);
});

test('what a session is done with is forgotten, and refused if it comes all the same', () => {
  const requests = new Requests();
  for (const number of [1, 2, 3]) {
    requests.add({ session: 'a', number, settled: number - 1, objectId: `o${number}` });
  }
  assert.deepEqual(
    requests.all().map(({ number }) => number),
    [2, 3],
  );
  assert.equal(requests.find({ session: 'a', number: 2, settled: 2 }), 'o2');
  assert.throws(() => requests.find(REQUEST), { code: 'SWM_FAILED_PRECONDITION' });
});

test('of sessions that are gone, few are kept, the same ones in every copy', () => {
  const requests = new Requests();
  for (let i = 0; i < 100; i++) {
    requests.add({ session: `s${i % 80}`, number: i + 1, settled: i + 1, objectId: '' });
  }
  const copy = new Requests();
  for (const request of requests.all()) copy.add(request);
  assert.deepEqual(copy.all(), requests.all());
  assert.equal(new Set(copy.all().map(({ session }) => session)).size, 64);
});

function newLeader(): MemoryStore {
  const proposer = new LocalProposer();
  const store = new MemoryStore({ proposer, clock: systemClock });
  proposer.attach(store);
  return store;
}
