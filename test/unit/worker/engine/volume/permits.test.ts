import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STACK_LABEL } from '../../../../../common/api/stacks/stack.ts';
import { UndoStack } from '../../../../../common/async/undo.ts';
import { VolumePermit } from '../../../../../proto/gen/swarm/volumes.ts';
import {
  type MountContext,
  makeMountPoints,
} from '../../../../../worker/engine/volume/mount-points.ts';
import { mountRequests } from '../../../../../worker/engine/volume/mounts.ts';
import { volumeNode } from '../data/transfer/nodes.ts';
import { AS_ROOT } from '../data/transfer/trees.ts';

test("a confined task mounts only its stack's copies, reported or not", AS_ROOT, async (t) => {
  const { volumes } = await volumeNode(t);
  const mount = (name: string, terms?: Partial<VolumePermit>) => {
    const permits = terms && [VolumePermit.fromPartial({ name, stack: 'shop', ...terms })];
    const context: Partial<MountContext> = { volumes, permits, signal: t.signal };
    const requests = mountRequests({ Image: 'busybox' }, { Binds: [`${name}:/d`] });
    return makeMountPoints(requests, context as MountContext, new UndoStack());
  };
  const confined = { confinedStack: 'shop' };
  await mount('shop_own', confined);
  await volumes.stamps.load('shop_own');
  await mount('shop_own', confined);

  await mount('shop_run');
  await assert.rejects(mount('shop_run', confined), /on this node belongs to the admins/);
  await mount('shop_run', { ...confined, coversAllCopies: true });
  await mount('shop_run', {});

  const options = { type: 'tmpfs', device: 'tmpfs' };
  await volumes.create({ name: 'shop_tmp', labels: { [STACK_LABEL]: 'shop' }, options });
  await assert.rejects(mount('shop_tmp', confined), /has driver options/);
});
