import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Client } from '@grpc/grpc-js';
import { systemClock } from '../../../common/async/clock.ts';
import { FEATURE_LEVEL } from '../../../common/base/version.ts';
import { callUnary } from '../../../manager/rpc/unary.ts';
import { MemoryStore } from '../../../manager/store/memory-store.ts';
import { NodeCAService } from '../../../proto/gen/swarm/ca.ts';
import { RaftMembershipServiceService } from '../../../proto/gen/swarm/raft.ts';
import { NodeRole } from '../../../proto/gen/swarm/types.ts';
import { onEnd } from '../../support/cleanup.ts';
import { eventually } from '../../support/eventually.ts';
import { bootstrapNode, enrolNode, joinNode, joinTokens, newManager } from './cluster.ts';

/** A manager, and a way to write to its store what only a later release would. */
async function managerWithStore(t: TestContext) {
  const update = t.mock.method(MemoryStore.prototype, 'update');
  const node = await bootstrapNode(t);
  const store = update.mock.calls[0]?.this as MemoryStore;
  const requireLevel = (requiredFeatureLevel: number) =>
    store.update((tx) => {
      const [cluster] = tx.all('cluster');
      tx.update('cluster', { ...cluster!, requiredFeatureLevel });
    });
  return { node, requireLevel };
}

test('a manager stops, and does not start again, on a store of a higher level', async (t) => {
  const { node, requireLevel } = await managerWithStore(t);
  const refusal = new RegExp(`has feature level ${FEATURE_LEVEL}, .* level ${FEATURE_LEVEL + 1}`);
  await requireLevel(FEATURE_LEVEL + 1).catch(() => undefined);
  await eventually(() => assert.match(node.manager.failure?.message ?? '', refusal));
  assert.match(node.manager.failure?.hint ?? '', /Upgrade swarmd/);
  await node.manager.stop();

  const again = newManager(node, { type: 'restart' });
  onEnd(t, () => again.stop());
  const error = await again.start().catch((failure: Error) => failure);
  assert.match((error ?? again.failure)?.message ?? '', refusal);
  assert.equal(again.isLeader, false);
});

test('a manager below the required level gets no certificate and no seat in Raft', async (t) => {
  const { node, requireLevel } = await managerWithStore(t);
  const { manager: token } = await joinTokens(node);
  await requireLevel(FEATURE_LEVEL);
  const { securityConfig, addr } = await enrolNode(t, node, token);
  const client = new Client(node.addr, securityConfig.clientCredentials(NodeRole.MANAGER));
  onEnd(t, () => client.close());
  // Release 333c462d sends no level.
  const issue = { csr: Buffer.alloc(0), token, availability: 0 };
  const refusal = /cannot be a manager: it has feature level 1/;
  const options = { clock: systemClock, timeoutMs: 20_000 };
  await assert.rejects(
    callUnary(client, NodeCAService.issueNodeCertificate, issue, options),
    refusal,
  );
  await assert.rejects(
    callUnary(client, RaftMembershipServiceService.join, { addr, raftId: 0 }, options),
    refusal,
  );
  assert.equal(node.manager.members().length, 1);
});

test('the call of release 582bb62b is refused, and removes only a node that never registered', async (t) => {
  const first = await bootstrapNode(t);
  const follower = await joinNode(t, first);
  const { securityConfig } = await enrolNode(t, first, (await joinTokens(first)).worker);
  const credentials = first.securityConfig.clientCredentials(NodeRole.MANAGER);
  const client = new Client(follower.addr, credentials);
  onEnd(t, () => client.close());
  const [joining, member] = [securityConfig.identity, follower.securityConfig.identity];
  for (const { nodeId } of [joining, member]) {
    const options = { clock: systemClock, timeoutMs: 20_000 };
    const call = callUnary(client, NodeCAService.nodeCertificateStatus, { nodeId }, options);
    await assert.rejects(call, /this node \(0.1.0 build 582bb62b\) cannot talk to the manager/);
  }
  const ids = await first.manager.read((tx) => [...tx.all('node')].map(({ id }) => id));
  assert.deepEqual(ids.sort(), [first.securityConfig.identity.nodeId, member.nodeId].sort());
});
