import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../../../common/log/logger.ts';
import { GrantSigner, grantKeyOf } from '../../../../common/system/crypto/grants.ts';
import {
  GRANT_KEY_PERIOD_MS,
  GrantKeyRotator,
} from '../../../../manager/nodes/dispatcher/assignments/grant-keys.ts';
import { Network } from '../../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import { runnerOf } from '../../../support/run-controller.ts';
import { seededRandom } from '../../../support/seeded-random.ts';
import { task } from '../../manager/nodes/dispatcher/objects.ts';
import { AgentWorld } from './harness.ts';

const HOUR_MS = 3_600_000;
const networks = [{ network: Network.fromPartial({ id: 'back' }), addresses: ['10.0.1.3/24'] }];

async function start() {
  const world = await AgentWorld.start();
  const { store, clock } = world.manager;
  const components = { store, clock, random: seededRandom(5), logger: silentLogger };
  const rotator = runnerOf(GrantKeyRotator, { ...components, clusterId: 'cluster' });
  await rotator.start();
  await world.manager.put({ tasks: [task('t1', 'n1', { networks })] });
  await world.reaches('t1', TaskState.RUNNING);
  const stop = () => Promise.all([world.agent.stop({ leave: false }), rotator.stop()]);
  return { world, stop };
}

function signingKey(world: AgentWorld): string {
  const [, signing = new Uint8Array()] = world.agent.session?.grantKeys ?? [];
  return Buffer.from(signing).toString('base64');
}

test('a running task has a grant of the new key within an hour', async () => {
  const { world, stop } = await start();
  const first = signingKey(world);
  assert.equal(world.grants.get('t1'), first);
  await world.run(GRANT_KEY_PERIOD_MS + HOUR_MS);
  assert.notEqual(signingKey(world), first);
  assert.equal(world.grants.get('t1'), signingKey(world));
  const current = world.grantSource('t1', networks[0]?.network?.id ?? '');
  assert.equal(grantKeyOf(Buffer.from(current, 'base64')), signingKey(world));
  assert.equal(world.manager.task('t1').status?.state, TaskState.RUNNING);
  await stop();
});

test('grants outlive the daemon, and one that was lost is asked for again', async () => {
  const { world, stop } = await start();
  const grantOf = async () => (await world.db.load())[0]?.task.networks[0]?.grant.length ?? 0;
  const held = await grantOf();
  assert.ok(held > 0);
  await world.restartAgent();
  await world.run(1_000);
  assert.equal(await grantOf(), held);
  await world.manager.put({ tasks: [task('t2', 'n1', { networks })] });
  await world.reaches('t2', TaskState.RUNNING);
  await world.agent.stop({ leave: false });
  await world.db.remove('t2');
  world.grants.clear();
  await world.restartAgent();
  await world.run(1_000);
  assert.equal(
    world.grants.get('t2'),
    signingKey(world),
    'the manager took it for one that is held',
  );
  await stop();
});

test('a restarted daemon tells the network of the last grants before it hears of a manager', async () => {
  const { world, stop } = await start();
  const key = signingKey(world);
  await world.dispatcher.stop();
  world.grants.clear();
  await world.restartAgent();
  assert.equal(world.grants.get('t1'), key);
  await stop();
});

test('grants that nobody believes any more are replaced within seconds', async () => {
  const { world, stop } = await start();
  for (const seeds of [
    [1, 2],
    [3, 4],
    [5, 6],
  ]) {
    await world.manager.store.update((tx) => {
      const cluster = tx.get('cluster', 'cluster');
      assert.ok(cluster);
      const grantKeys = seeds.map((n) => {
        const seed = Buffer.alloc(32, n);
        return { seed, publicKey: new GrantSigner(seed).publicKey, createdAt: undefined };
      });
      tx.update('cluster', { ...cluster, grantKeys });
    });
    const before = signingKey(world);
    await world.run(5_000);
    assert.notEqual(signingKey(world), before);
    assert.equal(world.grants.get('t1'), signingKey(world));
  }
  await stop();
});

test('tasks that have ended do not make a node ask for grants again and again', async () => {
  const { world, stop } = await start();
  await world.manager.put({ tasks: [task('t2', 'n1', { networks })] });
  await world.reaches('t2', TaskState.RUNNING);
  world.engine.exit('t2', 1);
  await world.reaches('t2', TaskState.FAILED);
  await world.run(GRANT_KEY_PERIOD_MS + HOUR_MS);
  let sessions = 0;
  world.agent.onSession(() => sessions++);
  await world.run(10 * HOUR_MS);
  assert.equal(sessions, 0);
  await stop();
});
