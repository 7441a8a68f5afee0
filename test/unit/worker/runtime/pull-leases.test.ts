import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { ContainerdClient } from '../../../../worker/runtime/containerd/client.ts';
import { PullLeases } from '../../../../worker/runtime/image/transfer/pull-leases.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

/** After a pull of the image `a` was cut off. `held` are the leases that containerd has. */
async function cutOff() {
  const clock = new VirtualClock();
  const held = new Set<string>();
  const client = {
    leases: { create: (id: string) => held.add(id), delete: (id: string) => held.delete(id) },
    call: async (method: (id: string) => void, { id }: { id: string }) => method(id),
  } as unknown as ContainerdClient;
  let count = 0;
  const leases = new PullLeases({ client, clock, newLeaseId: () => `${++count}` });
  await assert.rejects(leases.run('a', () => Promise.reject(new Error('socket hang up'))));
  assert.equal(held.size, 1);
  return { clock, held, leases };
}

describe('what a pull brought that was cut off', () => {
  test('stays until its own image is whole', async () => {
    const { held, leases } = await cutOff();
    await leases.run('b', async () => {});
    assert.deepEqual([...held], ['1']);
    await leases.run('a', async () => {});
    assert.equal(held.size, 0);
  });

  test('goes when nobody asks again', async () => {
    const { clock, held } = await cutOff();
    await clock.advance(3_600_000);
    assert.equal(held.size, 0);
  });

  test('goes when the disk is too full for another image', async () => {
    const { held, leases } = await cutOff();
    const full = new Error('write blob: no space left on device');
    await assert.rejects(leases.run('b', () => Promise.reject(full)));
    assert.equal(held.size, 0);
  });
});
