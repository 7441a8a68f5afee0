import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { STACK_LABEL } from '../../../../../common/api/stacks/stack.ts';
import { slotVolumeName } from '../../../../../common/data/volume-stamp.ts';
import { claimId } from '../../../../../manager/model/volumes/claims.ts';
import { reconcileData } from '../../../../../manager/model/volumes/reconcile-copy.ts';
import { Table } from '../../../../../manager/store/table.ts';
import { Service, VolumeClaim } from '../../../../../proto/gen/swarm/objects.ts';
import { localStore } from '../../../../support/local-store.ts';
import { VirtualClock } from '../../../../support/virtual-clock.ts';
import { serviceSpec } from '../../control-fixture.ts';

const SERVICE = Service.fromPartial({
  id: 'web',
  spec: serviceSpec('shop_web', {
    annotations: { name: 'shop_web', labels: { [STACK_LABEL]: 'shop' } },
    task: { sidecars: { items: [{ name: 'cache' }] } },
  }),
});

function claimOf(nodeId: string, volume: string, slot: number, target = ''): VolumeClaim {
  const id = claimId(nodeId, volume);
  const users = [{ service: 'shop_web', slot, isPinned: true }];
  return VolumeClaim.fromPartial({ id, nodeId, volume, stamp: { id, users, target } });
}

const slotVolumes = (service: string) => (slot: number) =>
  ['/a', '/b'].map((target) =>
    claimOf('node', slotVolumeName({ service, slot }, target), slot, target),
  );

const VOLUMES_OF_SLOT = {
  'named volumes': (slot: number) => [claimOf('node', `data-${slot}`, slot)],
  'volumes of one name on many nodes': (slot: number) => [claimOf(`node${slot}`, 'data', slot)],
  'slot volumes': slotVolumes('shop_web'),
  'slot volumes of a sidecar': slotVolumes('shop_cache'),
};

/** A store whose records an earlier leader has reconciled. */
async function reconciled(claims: readonly VolumeClaim[]) {
  const { store } = localStore(new VirtualClock());
  await store.update((tx) => tx.create('service', SERVICE));
  await store.batch(claims, (tx, claim) => tx.create('claim', claim));
  const pass = () => store.batch(claims, (tx, { id }) => reconcileData(tx, id, 0));
  await pass();
  return { store, pass };
}

async function recordsReadPerVolume(t: TestContext, claims: readonly VolumeClaim[]) {
  const { pass } = await reconciled(claims);
  const { mock } = t.mock.method(Table.prototype, 'find');
  await pass();
  const found = mock.calls.reduce((sum, { result }) => sum + (result?.length ?? 0), 0);
  mock.restore();
  return found / claims.length;
}

for (const [what, volumesOf] of Object.entries(VOLUMES_OF_SLOT)) {
  test(`a new leader's pass over ${what} grows linearly`, async (t) => {
    const claims = (slots: number) =>
      Array.from({ length: slots }, (_, at) => volumesOf(at + 1)).flat();
    const few = await recordsReadPerVolume(t, claims(10));
    assert.ok(few > 0, 'the reads are counted');
    assert.equal(await recordsReadPerVolume(t, claims(100)), few);
  });
}

test("a sidecar's target is forgotten once all its volumes are released", async () => {
  const claims = [1, 2].flatMap(slotVolumes('shop_cache'));
  const { store, pass } = await reconciled(claims);
  const targetsAfterRelease = async (at: number) => {
    await store.update((tx) =>
      tx.update('claim', { ...tx.get('claim', claims[at]!.id)!, isReleased: true }),
    );
    await pass();
    const { volumeDefaults } = store.view((tx) => tx.get('service', SERVICE.id)!);
    return volumeDefaults?.sidecarTargets.map(({ target }) => target);
  };
  assert.deepEqual(await targetsAfterRelease(0), ['/a', '/b']);
  assert.deepEqual(await targetsAfterRelease(2), ['/b']);
});
