import assert from 'node:assert/strict';
import { mkdir, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { GossipPeer } from '../../../../proto/gen/swarm/dispatcher.ts';
import { KnownMembers } from '../../../../swarmd/membership/known-members.ts';
import { swarmDir } from '../../../../swarmd/membership/node-files.ts';
import { tempDir } from '../../../support/cleanup.ts';

test('the next daemon knows the members, and takes none for a manager', async (t) => {
  const stateDir = await tempDir(t);
  await mkdir(swarmDir(stateDir));
  const load = () => new KnownMembers({ stateDir }).load();
  assert.equal(await load(), undefined);
  const peer = GossipPeer.fromPartial({ nodeId: 'm', addr: '192.0.2.1:7946', isManager: true });
  const grantKeys = [Buffer.alloc(32, 1)];
  await new KnownMembers({ stateDir }).save({ gossipPeers: [peer], grantKeys });
  const members = await load();
  assert.deepEqual(members?.gossipPeers, [{ ...peer, isManager: false }]);
  assert.deepEqual(members?.grantKeys, grantKeys);
  await truncate(join(swarmDir(stateDir), 'members'), 20);
  assert.equal(await load(), undefined);
});
