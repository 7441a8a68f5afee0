import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ManagerApi } from '../../../../manager/index.ts';
import { JobRun_State as RunState } from '../../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import { ClusterMetrics } from '../../../../swarmd/metrics/cluster-metrics.ts';
import { type World, webWorld } from '../../manager/health/findings/world.ts';

function scraper({ store, clock }: World) {
  const manager = {
    isLeader: true,
    stats: () => undefined,
    readLocal: store.view.bind(store),
    subscribe: store.subscribe.bind(store),
  };
  const metrics = new ClusterMetrics({ clock });
  const scrape = async (prefix: string) =>
    (await metrics.scrape(manager as unknown as ManagerApi))
      .split('\n')
      .filter((line) => line.startsWith(prefix));
  return { manager, scrape };
}

test('only the leader reports services, jobs and nodes', async () => {
  const world = await webWorld();
  await world.nodes(['odd'], () => ({ description: { hostname: 'a"b\\\n' } }));
  const runs = [
    { state: RunState.SUCCEEDED, endedAt: new Date(5_000) },
    { state: RunState.TIMED_OUT },
    { state: RunState.SKIPPED },
  ];
  await world.service('nightly', { cronStatus: { runs } });
  const { manager, scrape } = scraper(world);
  assert.deepEqual(await scrape('swarm_service_repl'), [
    'swarm_service_replicas_desired{service="web",stack=""} 1',
    'swarm_service_replicas_running{service="web",stack=""} 0',
  ]);
  assert.deepEqual(await scrape('swarm_job'), [
    'swarm_job_failed{service="nightly",stack=""} 1',
    'swarm_job_last_success_timestamp_seconds{service="nightly",stack=""} 5',
  ]);
  assert.deepEqual(await scrape('swarm_node_state{node="a\\'), [
    'swarm_node_state{node="a\\"b\\\\\\n",node_id="odd",role="worker",availability="active",state="ready"} 1',
  ]);
  manager.isLeader = false;
  assert.deepEqual(await scrape('swarm_'), []);
});

test('restarts outlive their tasks, and exclude updates and the time as a follower', async () => {
  const world = await webWorld();
  const { manager, scrape } = scraper(world);
  const restarts = async () => (await scrape('swarm_service_restarts'))[0]?.split(' ')[1];
  const crash = () => world.failed('web', 'task: non-zero exit (1)');
  assert.equal(await restarts(), '0');
  const stopped = { desiredState: TaskState.SHUTDOWN, status: { state: TaskState.SHUTDOWN } };
  const ids = [await world.task('web', stopped), await crash(), await crash(), await crash()];
  manager.isLeader = false;
  ids.push(await crash());
  manager.isLeader = true;
  await world.store.batch(ids, (tx, id) => tx.remove('task', id));
  assert.equal(await restarts(), '2');
});
