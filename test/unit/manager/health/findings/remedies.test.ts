import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STACK_LABEL } from '../../../../../common/api/stacks/stack.ts';
import { VOLUME_POLICY_LABEL } from '../../../../../common/data/volume-policy.ts';
import { NODE_LOST_MS } from '../../../../../manager/model/thresholds.ts';
import { VolumeProtection } from '../../../../../proto/gen/swarm/protection.ts';
import { Mount_MountType } from '../../../../../proto/gen/swarm/specs.ts';
import { NodeState, TaskReason, TaskState } from '../../../../../proto/gen/swarm/types.ts';
import { volumeRecord } from './volume-record.ts';
import { World, webWorld } from './world.ts';

test("a stack's finding names the Compose key, and a plain service's the flag", async () => {
  const world = await webWorld();
  const annotations = { name: 'shop_api', labels: { [STACK_LABEL]: 'shop' } };
  await world.service('shop_api', { spec: { annotations }, stackStamp: {} });
  const findingOf = async (name: string) => {
    const status = { state: TaskState.FAILED, err: 'unhealthy', reason: TaskReason.UNHEALTHY };
    await world.failed(name, '', { status });
    await world.task(name);
    return (await world.why(name)).findings[0];
  };
  const [plain, stack] = [await findingOf('web'), await findingOf('shop_api')];
  assert.match(
    stack?.advice ?? '',
    /raise services\.api\.healthcheck\.start_period in the Compose file and deploy again \(replaces the tasks\)\.$/,
  );
  assert.deepEqual(stack?.remedies?.[0]?.deploy?.edits, [
    { path: ['services', 'api', 'healthcheck', 'start_period'], value: 'DURATION' },
  ]);
  assert.equal(
    plain?.remedies?.[0]?.command?.join(' '),
    'swarmctl service update --health-start-period DURATION web',
  );
});

test('a task without a health check does not wait for one', async () => {
  const world = await webWorld();
  await world.task('web', { status: { state: TaskState.STARTING } });
  assert.match((await world.summaries('web')).join(), /waiting for the container to become ready/);
});

/** The pending task of `db`, whose volume has a backup and is on node `a`. */
async function pinnedWorld(state: NodeState, constraints: string[] = []): Promise<World> {
  const world = new World();
  const since = new Date(world.clock.now());
  await world.nodes(['a', 'b'], (index) => (index === 0 ? { status: { state, since } } : {}));
  const volumeOptions = { labels: { [VOLUME_POLICY_LABEL]: 'pin' } };
  const mounts = [{ type: Mount_MountType.VOLUME, source: 'data', target: '/data', volumeOptions }];
  const spec = {
    runtime: { $case: 'container' as const, container: { mounts } },
    placement: { constraints },
  };
  await world.service('db', { spec: { task: spec } });
  await world.store.update((tx) => {
    tx.create('claim', volumeRecord('a', 'data', { owners: [{ service: 'db', slot: 1 }] }));
    tx.create(
      'protection',
      VolumeProtection.fromPartial({ id: 'data', backups: { lastSuccessAt: since } }),
    );
  });
  // As an older leader has stored it.
  const err = 'volume data is on a: restore it with "swarmctl backup restore data"';
  await world.task('db', { spec, nodeId: '', status: { state: TaskState.PENDING, err } });
  return world;
}

test('no remedy loses data until the node has been down for long', async () => {
  const world = await pinnedWorld(NodeState.DOWN);
  await world.clock.advance(NODE_LOST_MS - 1_000);
  for (const { advice } of (await world.why()).findings)
    assert.doesNotMatch(advice, /restore|release|node rm/);
  await world.clock.advance(1_000);
  const remedies = (await world.why()).findings.flatMap(({ remedies = [] }) => remedies);
  assert.deepEqual(
    remedies.map(({ action }) => action),
    ['remove-node', 'restore-backup', 'release-volume'],
  );
});

test('a constraint that matches no node is the cause, and not the volume', async () => {
  const world = await pinnedWorld(NodeState.READY, ['node.hostname==typo']);
  const [finding] = (await world.why('db')).findings;
  assert.match(
    finding?.advice ?? '',
    /^No node matches the constraint node.hostname==typo: correct it/,
  );
  assert.deepEqual(
    finding?.remedies?.map(({ action }) => action),
    ['replace-constraint'],
  );
});
