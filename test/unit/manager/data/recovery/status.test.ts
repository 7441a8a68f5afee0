import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TimeSlices } from '../../../../../common/async/time-slices.ts';
import { chooseNode } from '../../../../../manager/data/operations/sources/restore/placement.ts';
import { recoveryStatus } from '../../../../../manager/index.ts';
import { BackupRun_Phase as Phase } from '../../../../../proto/gen/swarm/backups.ts';
import { TaskState } from '../../../../../proto/gen/swarm/types.ts';
import { VirtualClock } from '../../../../support/virtual-clock.ts';
import { backup, LostWorld } from './lost-world.ts';

async function states({ tx }: LostWorld): Promise<string[]> {
  const slices = new TimeSlices({ clock: new VirtualClock() }, 'test');
  const { Restores, Services } = await slices.run(recoveryStatus(tx, 60_000));
  return [...Restores, ...Services].map(({ Name, State }) => `${Name} ${State}`);
}

test('a service is done only when it runs, and blocked without its data', async () => {
  const world = new LostWorld();
  world.service('db', ['data']);
  world.service('web', []);
  await assert.rejects(states(world), /not recovered/);
  world.recover([backup('data', 50)]);
  assert.deepEqual(await states(world), ['data waiting', 'db waiting', 'web waiting']);
  const [run] = world.tx.all('backupRun');
  assert.throws(() => chooseNode(world.tx, { ...run!, minNodes: 2 }), /0 of 2 nodes are ready/);
  world.tables.backupRun.set({ ...run!, phase: Phase.CANCELLED });
  world.task('web', { id: 'web', nodeId: 'n' });
  assert.deepEqual(await states(world), ['data done', 'db blocked', 'web done']);
});

test('the plan names the registry of an image, and tasks that are rejected again and again need a person', async () => {
  const world = new LostWorld();
  world.service('web', []);
  assert.deepEqual(world.recover([]).Registries, [{ Registry: 'docker.io', Images: ['web'] }]);
  const reject = (index: number) =>
    world.task('web', {
      id: `rejected-${index}`,
      meta: { version: { index } },
      desiredState: TaskState.SHUTDOWN,
      status: { state: TaskState.REJECTED, err: 'manifest unknown' },
    });
  for (const index of [1, 2]) reject(index);
  assert.deepEqual(await states(world), ['web failing']);
  reject(3);
  assert.deepEqual(await states(world), ['web blocked']);
});
