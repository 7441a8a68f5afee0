import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isSwarmError } from '../../common/base/errors.ts';
import { KeyRotation } from '../../proto/gen/swarm/control.ts';
import { Config } from '../../proto/gen/swarm/objects.ts';
import { SimCluster } from './cluster/sim-cluster.ts';
import { CLUSTER_ID, type SimManager } from './cluster/sim-manager.ts';
import { Trace } from './world/trace.ts';
import { World } from './world/world.ts';

async function newCluster(managers: number, seed = 1): Promise<SimCluster> {
  const world = new World(
    { trace: new Trace(process.env.SIM_TRACE ? console.log : undefined) },
    { seed },
  );
  const cluster = new SimCluster({ world }, { managers, workers: 0, drift: 0 });
  await cluster.boot();
  return cluster;
}

let ids = 0;

async function write(cluster: SimCluster, count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    const id = `config-${++ids}`;
    const spec = { annotations: { name: id } };
    let written = false;
    const { store } = cluster.leader()!.life!;
    store
      .update((tx) => tx.create('config', Config.fromPartial({ id, spec })))
      .then(() => {
        written = true;
      });
    assert.ok(await cluster.world.until(() => written, 5_000, 1), `${id} is not written`);
  }
}

function follower(cluster: SimCluster): SimManager {
  return cluster.managers.find((manager) => manager !== cluster.leader())!;
}

// Found by seed 2271: what the leader sent meanwhile was applied to the empty store, and lost with it.
test('nothing is applied before the snapshot on disk is loaded', async () => {
  const cluster = await newCluster(3);
  await write(cluster, 70);
  const manager = follower(cluster);
  manager.crash(false);
  await write(cluster, 5);
  manager.disk.slowness = 60_000;
  manager.start();
  assert.ok(await cluster.world.until(() => manager.life?.ready ?? false, 600_000));
  manager.disk.slowness = 1;
  assert.ok(await cluster.world.until(() => cluster.isSettled(), 300_000));
  cluster.assertEqual();
});

// A change that the snapshot of the leader had already brought was made once more, and ended the manager.
test('changes of the members that a snapshot overtakes are not made again', async () => {
  for (let seed = 1; seed <= 3; seed++) {
    const cluster = await newCluster(3, seed);
    await write(cluster, 60);
    const manager = follower(cluster);
    const joining = cluster.join();
    assert.ok(
      await cluster.world.until(
        () => cluster.managers[3]?.consensus !== undefined && cluster.isSettled(),
        20_000,
      ),
    );
    await joining;
    manager.crash(false);
    const demoting = cluster.demote('m4');
    assert.ok(await cluster.world.until(() => cluster.managers[3]!.removed, 20_000));
    await demoting;
    await write(cluster, 200);
    manager.disk.slowness = 60_000;
    manager.start();
    // The old snapshot is still being read when the new one comes.
    assert.ok(await cluster.world.until(() => manager.consensus !== undefined, 900_000));
    manager.disk.slowness = 1;
    assert.ok(await cluster.world.until(() => manager.life?.ready ?? false, 900_000), 'ready');
    assert.ok(manager.running, 'the manager ended');
    assert.ok(await cluster.world.until(() => cluster.isSettled(), 600_000), 'settled');
    cluster.assertEqual();
  }
});

// Which bit flips is the seed's; every one of them is in something that is read at a start.
test('a manager whose disk is damaged says so, and loses nobody anything', async () => {
  let refusals = 0;
  for (let seed = 1; seed <= 6; seed++) {
    const cluster = await newCluster(3, seed);
    await write(cluster, 30 + 10 * seed);
    const manager = follower(cluster);
    manager.crash(true);
    const key = manager.rot();
    manager.start();
    const isDecided = () => manager.failure !== undefined || (manager.life?.ready ?? false);
    assert.ok(await cluster.world.until(isDecided, 30_000), `${key}: neither runs nor refuses`);
    if (manager.failure === undefined) continue;
    refusals++;
    assert.ok(isSwarmError(manager.failure, 'SWM_DAMAGED'), `${key}: ${manager.failure}`);
    assert.ok(manager.failure.message.includes(manager.name), manager.failure.message);
    await write(cluster, 3);
  }
  assert.ok(refusals > 0, 'no bit that flipped was missed');
});

// The old key is forgotten only when nothing on the platter needs it any more.
test('a manager that was just locked survives a power failure', async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const cluster = await newCluster(3, seed);
    await write(cluster, 20);
    const leading = cluster.leader()!.life!.manager!;
    const { spec, meta } = leading.readLocal((tx) => tx.get('cluster', CLUSTER_ID))!;
    const locking = leading.control.updateCluster({
      clusterId: '',
      version: { index: meta!.version!.index },
      spec: { ...spec!, encryptionConfig: { autoLockManagers: true } },
      rotation: KeyRotation.fromPartial({}),
    });
    const manager = follower(cluster);
    const isLocked = () => leading.heldUnlockKey !== undefined && cluster.isLockedAsTold();
    assert.ok(await cluster.world.until(isLocked, 30_000, 1), 'locked');
    await locking;
    manager.crash(true);
    manager.start();
    assert.ok(await cluster.world.until(() => manager.life!.ready, 30_000), `${manager.failure}`);
    assert.ok(await cluster.world.until(() => cluster.isSettled(), 30_000), 'settled');
  }
});

// Found by seed 8852: the demoted manager came to lead, decided on its own removal, and was gone before
// it had told. The others were a quorum, and did not know it.
test('a manager that dies in the middle of a demotion leaves a quorum', async () => {
  for (let ms = 40; ms < 80; ms++) {
    const cluster = await newCluster(4, ms + 1);
    const demoted = cluster.leader()!;
    const demoting = cluster.demote(demoted.name).catch(() => undefined);
    const isHandedOver = () => (cluster.leader() ?? demoted) !== demoted;
    assert.ok(await cluster.world.until(isHandedOver, 20_000, 1), 'handed over');
    await cluster.world.until(() => false, ms, 1);
    cluster.leader()?.crash(false);
    const isRemoved = () => demoted.removed && cluster.leader() !== undefined;
    assert.ok(await cluster.world.until(isRemoved, 30_000), `removed, ${ms} ms later`);
    await demoting;
    await write(cluster, 1);
  }
});
