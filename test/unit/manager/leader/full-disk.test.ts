import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../../../common/log/logger.ts';
import { ReserveState } from '../../../../manager/consensus/log/reserve-state.ts';
import type { MemberStatus } from '../../../../manager/consensus/types.ts';
import { FullDiskGuard } from '../../../../manager/leader/full-disk-guard.ts';
import { refusingOnFullDisk } from '../../../../manager/server/control/full-disk.ts';
import { controlVia } from '../../../../manager/server/operations.ts';
import { CreateServiceRequest, UpdateServiceRequest } from '../../../../proto/gen/swarm/control.ts';
import { DiskFault } from '../../../../proto/gen/swarm/types.ts';
import { World } from '../health/findings/world.ts';

/** The leader `a` among these managers. The second one's disk is full. */
async function leaderOf(...names: string[]) {
  const world = new World();
  await world.nodes(names, (index) => (index === 1 ? { diskFault: DiskFault.FULL } : {}));
  await world.service('web');
  const reserve = new ReserveState();
  const seen = { roles: [] as boolean[], candidates: [] as unknown[] };
  const members = names.map(
    (nodeId, raftId) => ({ nodeId, raftId, self: raftId === 0 }) as MemberStatus,
  );
  const guard = new FullDiskGuard({
    ...world,
    logger: silentLogger,
    runRole: (runs) => seen.roles.push(runs),
    consensus: {
      isLeader: true,
      failure: undefined,
      get reserveUse() {
        return reserve.use;
      },
      members: () => members,
      onLeadership: () => () => {},
      onReserveUse: (listener) => reserve.listen(listener),
      transferLeadership: async (_, among) => void seen.candidates.push(among),
    },
  });
  const fill = (isLow: boolean): void => reserve.set({ cause: 'ENOSPC', since: 0, isLow });
  const control = () =>
    refusingOnFullDisk(
      controlVia(async () => ({})),
      { ...world, guard },
    );
  return { world, reserve, seen, guard, fill, control };
}

test('a leader with a full disk accepts removals and scaling down, and nothing new', async () => {
  const { fill, control, reserve } = await leaderOf('a');
  const scale = (replicas: number): Promise<unknown> => {
    const spec = { mode: { $case: 'replicated', replicated: { replicas } } } as const;
    return control().updateService(UpdateServiceRequest.fromPartial({ serviceId: 'webid', spec }));
  };
  fill(false);
  await assert.rejects(
    control().createService(CreateServiceRequest.create()),
    /only removals: ENOSPC/,
  );
  await assert.rejects(scale(2), /only removals/);
  await assert.rejects(scale(1), /only removals/);
  await scale(0);
  await control().removeService({ id: 'webid' });
  reserve.set(undefined);
  await scale(2);
});

test('with a low reserve the role runs only after a removal, or when there is space', async () => {
  const { world, fill, control, reserve, seen, guard } = await leaderOf('a');
  fill(false);
  fill(true);
  assert.deepEqual([seen.roles, guard.fault?.stage], [[true, false], 'suspended']);
  await control().removeService({ id: 'webid' });
  await world.clock.advance(119_000);
  assert.deepEqual([seen.roles.at(-1), guard.fault?.stage], [true, 'refusing']);
  await world.clock.advance(2_000);
  reserve.set(undefined);
  assert.deepEqual([seen.roles, guard.fault], [[true, false, true, false, true], undefined]);
});

test('leadership is offered to the managers with space, until the disk has some', async () => {
  const { world, fill, reserve, seen } = await leaderOf('a', 'b', 'c');
  fill(false);
  await world.clock.advance(6_000);
  reserve.set(undefined);
  await world.clock.advance(60_000);
  assert.deepEqual(seen.candidates, [[2], [2]]);
});
