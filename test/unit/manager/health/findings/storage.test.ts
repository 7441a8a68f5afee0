import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberStatus } from '../../../../../manager/consensus/types.ts';
import type { StorageFault } from '../../../../../manager/model/health/storage-fault.ts';
import {
  type Condition,
  noteCondition,
} from '../../../../../manager/nodes/dispatcher/reports/node-condition.ts';
import { Session } from '../../../../../manager/nodes/dispatcher/session.ts';
import { DiskFault, Reachability } from '../../../../../proto/gen/swarm/types.ts';
import { type World, webWorld } from './world.ts';

async function running(): Promise<World> {
  const world = await webWorld();
  await world.task('web');
  return world;
}

async function heartbeat(world: World, condition: Condition, nodeId = 'a'): Promise<void> {
  noteCondition(world, new Session(nodeId, 'session'), condition);
  await world.clock.advance(1_000);
}

const kinds = async (world: World, ref?: string): Promise<string[]> =>
  (await world.summaries(ref)).map((line) => line.split(':')[0] as string);

test("a node's disk is named for the swarm, the node and its services, with a write per change", async () => {
  const world = await running();
  await heartbeat(world, { diskUsedPercent: 91 });
  for (const ref of [undefined, 'a', 'web'])
    assert.deepEqual(await kinds(world, ref), ['warning disk-nearly-full']);
  const { appliedIndex } = world.store;
  await heartbeat(world, { diskUsedPercent: 97 });
  assert.equal(world.store.appliedIndex, appliedIndex);
  const faults = [
    [DiskFault.FULL, /is full/],
    [DiskFault.NO_INODES, /no free inodes/],
    [DiskFault.READ_ONLY, /read-only/],
    [DiskFault.FAILING, /fails/],
  ] as const;
  for (const [diskFault, cause] of faults) {
    await heartbeat(world, { diskFault });
    assert.deepEqual(await kinds(world), ['error disk-unwritable', 'warning disk-nearly-full']);
    assert.deepEqual(await kinds(world, 'web'), ['warning disk-unwritable']);
    assert.match(String(await world.summaries('web')), cause);
  }
  await heartbeat(world, { diskUsedPercent: 50 });
  assert.deepEqual(await kinds(world), []);
});

test('a manager that cannot commit says so about every object', async () => {
  const world = await running();
  const see = (stage: StorageFault['stage'], leaderId: string): void => {
    const members = ['a', 'b'].map(
      (nodeId) => ({ nodeId, self: nodeId === 'a', leader: nodeId === leaderId }) as MemberStatus,
    );
    world.raft = { hasLeader: leaderId !== '', members, storageFault: { stage, cause: 'EIO' } };
  };
  for (const ref of [undefined, 'b', 'web']) {
    see('refusing', 'a');
    assert.deepEqual(await kinds(world, ref), ['warning writes-refused']);
    see('suspended', 'a');
    assert.deepEqual(await kinds(world, ref), ['error store-unwritable']);
    assert.equal((await world.why(ref)).verdict, 'unknown');
    see('suspended', 'b');
    assert.deepEqual(await kinds(world, ref), [], 'the leader has space');
    see('stopped', '');
    assert.deepEqual(await world.summaries(ref), [
      'error store-unwritable: Raft has stopped on a: EIO',
    ]);
  }
});

test("the other managers name the cause of a follower's stopped Raft", async () => {
  const world = await running();
  await world.nodes(['m'], () => ({ managerStatus: { reachability: Reachability.UNREACHABLE } }));
  await heartbeat(world, { raftFailure: 'Raft has stopped: EIO' }, 'm');
  assert.deepEqual(await world.summaries(), ['error manager-unreachable: Raft has stopped: EIO']);
});

test('an MTU black hole is a finding while the node reports it', async () => {
  const world = await running();
  await heartbeat(world, { mtuBlackHoles: { paths: [{ nodeId: 'b', mtu: 1_000 }] } });
  assert.match(
    String(await world.summaries()),
    /^error mtu-black-hole: .* 1000 bytes to or from b/,
  );
  assert.deepEqual(await kinds(world, 'web'), ['warning mtu-black-hole']);
  await heartbeat(world, {});
  assert.deepEqual(await kinds(world), []);
});
