import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'node:test';
import { TestCluster, until, write } from './harness.ts';

describe('three managers', () => {
  let cluster: TestCluster;
  afterEach(() => cluster.stop());

  it('replicate what the leader takes', async () => {
    cluster = await TestCluster.create(3);
    const leader = await cluster.leader();
    await write(leader, 'a', 'b', 'c');
    await until(
      () => cluster.managers.every(({ machine }) => machine.texts.join('') === 'abc'),
      'all have it',
    );
  });

  it('apply what the leader reports as committed, but not a mismatched or missing entry', async () => {
    cluster = await TestCluster.create(3);
    const leader = await cluster.leader();
    const [follower] = await cluster.followers();
    const { api, machine } = follower!;
    // Holds back the commit index, which the leader's own messages would otherwise bring.
    const receive = api.peers.receive.bind(api.peers);
    api.peers.receive = (from, messages) =>
      receive(
        from,
        messages.map((message) => ({ ...message, commit: 0 })),
      );
    await write(leader, 'a');
    const { index, term } = leader.api.lastApplied;
    api.learnCommit({ index, term });
    await until(() => machine.texts.join('') === 'a', 'the follower has applied it');

    await write(leader, 'b');
    await until(() => api.stats().lastIndex > index, 'the follower has the next entry');
    api.learnCommit({ index: index + 1, term: term + 1 });
    api.learnCommit({ index: index + 2, term });
    assert.equal(api.stats().commitIndex, index);
    await write(leader, 'c');
    await until(() => machine.texts.join('') === 'abc', 'the entry reported early is applied');
  });

  it('replace a killed leader and lose nothing', async () => {
    cluster = await TestCluster.create(3);
    const leader = await cluster.leader();
    await write(leader, 'a', 'b', 'c');
    await leader.kill();
    const next = await cluster.leader();
    await write(next, 'd');
    assert.deepEqual(next.machine.texts, ['a', 'b', 'c', 'd']);
    await leader.start({});
    await until(() => leader.machine.texts.join('') === 'abcd', 'the old leader has caught up');
  });
});
