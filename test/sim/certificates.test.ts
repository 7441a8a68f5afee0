import assert from 'node:assert/strict';
import { test } from 'node:test';
import { patchRouteConfig } from '../../manager/model/routes/config.ts';
import { RouteConfigSpec } from '../../proto/gen/swarm/routes.ts';
import { ServiceSpec } from '../../proto/gen/swarm/specs.ts';
import { DIRECTORY } from '../support/fake-acme.ts';
import { SimCluster } from './cluster/sim-cluster.ts';
import { Trace } from './world/trace.ts';
import { World } from './world/world.ts';

const ACME_HOSTS = ['a.example.com', 'b.example.com', 'c.example.com'];
const HOSTS = [...ACME_HOSTS, 'shop.test'];
const LIMIT_MS = 120_000;
const SERVICE = ServiceSpec.fromPartial({
  annotations: {
    name: 'shop',
    labels: { 'swarm.routes': HOSTS.map((host) => `${host}:80`).join(' ') },
  },
  mode: { $case: 'replicated', replicated: { replicas: 0 } },
  task: { runtime: { $case: 'container', container: { image: 'busybox' } } },
});

/** Resolves with all that must be the same for the same seed. */
async function issueThroughPowerCuts(seed: number): Promise<unknown> {
  const trace = new Trace();
  const world = new World({ trace }, { seed });
  const cluster = new SimCluster({ world }, { managers: 3, workers: 1, drift: 0 });
  await cluster.boot();
  const { store, manager } = cluster.leader()!.life!;
  const spec = RouteConfigSpec.fromPartial({ acme: { directory: DIRECTORY, termsAgreed: true } });
  store
    .update((tx) => patchRouteConfig(tx, { spec }))
    .then(() => manager!.control.createService({ spec: SERVICE }))
    .catch((error) => world.fail(error));
  for (const step of ['new-order', 'challenge', 'finalize']) {
    assert.ok(
      await world.until(
        () => cluster.acme.count(step) > 0 && cluster.leader() !== undefined,
        LIMIT_MS,
        10,
      ),
      step,
    );
    const leader = cluster.leader()!;
    leader.crash(true);
    await world.run(100);
    leader.start();
  }
  const isIssued = (host: string) =>
    cluster.leader()?.life?.store.view((tx) => tx.get('certificate', host)?.issued);
  assert.ok(await world.until(() => HOSTS.every(isIssued), LIMIT_MS, 100));
  assert.deepEqual(cluster.acme.orders.map(({ host }) => host).sort(), ACME_HOSTS);
  return [trace.hash, cluster.acme.requests];
}

test('each name gets one order although three leaders lose power, the same in every run', async () => {
  assert.deepEqual(await issueThroughPowerCuts(1), await issueThroughPowerCuts(1));
});
