import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../../../common/log/logger.ts';
import { RootRotator } from '../../../../manager/access/ca/signing/root-rotator.ts';
import { ManagerStatusWriter } from '../../../../manager/nodes/membership/manager-status.ts';
import {
  RoleManager,
  type RoleManagerComponents,
} from '../../../../manager/nodes/membership/role-manager.ts';
import { CommittedView, ProposedView } from '../../../../manager/store/views.ts';
import { Orchestrator } from '../../../../manager/workloads/orchestrator/orchestrator.ts';
import { NodeState } from '../../../../proto/gen/swarm/types.ts';
import { localStore } from '../../../support/local-store.ts';
import { runnerOf } from '../../../support/run-controller.ts';
import { seededRandom } from '../../../support/seeded-random.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { cluster, node } from '../nodes/dispatcher/objects.ts';

test("a worker's join and state changes make these loops scan neither nodes nor services", async (t) => {
  const clock = new VirtualClock();
  const { store } = localStore(clock);
  await store.update((tx) => tx.create('cluster', cluster({ rootCa: {} })));
  const membership = { members: () => [], onMembers: () => () => undefined };
  const consensus = membership as unknown as RoleManagerComponents['consensus'];
  const components = { store, clock, consensus, random: seededRandom(1), logger: silentLogger };
  const loops = [
    runnerOf(RoleManager, components),
    runnerOf(ManagerStatusWriter, components),
    runnerOf(RootRotator, { ...components, clusterId: 'cluster' }),
    runnerOf(Orchestrator, components),
  ];
  for (const loop of loops) await loop.start();
  await clock.advance(100);

  const spies = [CommittedView, ProposedView].map((view) => t.mock.method(view.prototype, 'all'));
  await store.update((tx) => tx.create('node', node('n1')));
  for (const state of [NodeState.READY, NodeState.UNKNOWN, NodeState.READY]) {
    await store.update((tx) => {
      const { meta } = tx.get('node', 'n1') ?? {};
      tx.update('node', { ...node('n1', { status: { state } }), meta });
    });
    await clock.advance(100);
  }
  const scanned = spies.flatMap(({ mock }) => mock.calls.map((call) => call.arguments[0]));
  assert.deepEqual(
    scanned.filter((kind) => kind !== 'cluster'),
    [],
  );
  for (const loop of loops) await loop.stop();
});
