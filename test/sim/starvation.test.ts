import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Node } from '../../proto/gen/swarm/objects.ts';
import { SimCluster } from './cluster/sim-cluster.ts';
import { Trace } from './world/trace.ts';
import { World } from './world/world.ts';

test('managers that want for a processor keep a leader that wants for one more', async () => {
  for (let seed = 1; seed <= 3; seed++) {
    const world = new World({ trace: new Trace() }, { seed });
    const cluster = new SimCluster({ world }, { managers: 3, workers: 0, drift: 0 });
    await cluster.boot();
    await world.run(1_000);
    const terms = () => cluster.managers.map(({ consensus }) => consensus!.stats().term);
    const before = terms();
    const leader = cluster.leader();
    for (const manager of cluster.managers) {
      manager.life!.process.starve(manager === leader ? 2_000 : 300, world.random());
    }
    await world.run(60_000);
    assert.deepEqual(terms(), before, `seed ${seed}`);
  }
});

test('a swarm of 1,000 nodes keeps its leader through pauses of 2 s, and replaces a dead one', async () => {
  const world = new World({ trace: new Trace() }, { seed: 1 });
  const cluster = new SimCluster({ world }, { managers: 3, workers: 0, drift: 0 });
  await cluster.boot();
  await world.run(1_000);
  const leader = cluster.leader()!;
  const nodes = Array.from({ length: 1_000 }, (_, i) =>
    Node.fromPartial({ id: `n${i}`, spec: {} }),
  );
  await Promise.all([
    leader.life!.store.batch(nodes, (tx, node) => tx.create('node', node)),
    world.run(2_000),
  ]);
  const { term } = leader.consensus!.stats();
  const followers = cluster.managers.filter((manager) => manager !== leader);
  for (const paused of [[leader], followers, [leader], followers]) {
    for (const { life } of paused) life!.process.freeze();
    await world.run(2_000);
    for (const { life } of paused) life!.process.thaw();
    await world.run(1_500);
  }
  assert.equal(cluster.leader()?.consensus?.stats().term, term);
  leader.crash(true);
  assert.ok(await world.until(() => cluster.leader() !== undefined, 12_000, 10));
});
