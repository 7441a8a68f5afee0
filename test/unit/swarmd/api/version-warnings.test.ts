import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VERSION } from '../../../../common/base/version.ts';
import { sharedContent } from '../../../../manager/nodes/dispatcher/session-message.ts';
import type { Node } from '../../../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../../../proto/gen/swarm/types.ts';
import {
  clusterVersionWarnings,
  sessionVersionWarnings,
} from '../../../../swarmd/api/convert/cluster/version-warnings.ts';
import { localStore } from '../../../support/local-store.ts';
import { nodeOfRelease } from '../../../support/releases.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { controlBench, networkSpec } from '../../manager/control-fixture.ts';

async function storeWith(...nodes: Node[]) {
  const { store } = localStore(new VirtualClock());
  await store.batch(nodes, (tx, node) => tx.create('node', node));
  const warnings = () => store.view((tx) => clusterVersionWarnings(tx, 'manager-1'));
  return { store, warnings };
}
const subjects = (warnings: string[]) => warnings.map((warning) => warning.split(':')[0]);

test('managers and workers name the nodes that cannot talk', async () => {
  const node = nodeOfRelease('worker-3', 'current');
  const { store, warnings } = await storeWith(
    nodeOfRelease('manager-1', 'current'),
    nodeOfRelease('worker-1', '582bb62b'),
    nodeOfRelease('worker-2', '333c462d'),
    node,
  );
  const old = 'worker-1 (0.1.0 build 582bb62b) cannot talk to';
  assert.deepEqual(subjects(warnings()), [
    `${old} manager-1, worker-3 (${VERSION}); worker-2 (0.1.0 build 333c462d)`,
  ]);
  const incompatibleNodes = store.view((tx) => sharedContent(tx, [])).incompatibleNodes?.names;
  assert.deepEqual(subjects(sessionVersionWarnings({ node, incompatibleNodes })), [
    `${old} worker-3 (${VERSION})`,
  ]);
});

test('descriptions from before an upgrade cause no warning', async () => {
  const { warnings } = await storeWith(
    nodeOfRelease('manager-1', '582bb62b'),
    nodeOfRelease('worker-1', '582bb62b', NodeState.UNKNOWN),
    nodeOfRelease('worker-2', '582bb62b', NodeState.DOWN),
  );
  assert.deepEqual(warnings(), []);
});

test('a worker recognizes an incompatible manager by what it dropped', () => {
  const node = nodeOfRelease('worker-1', 'current');
  assert.deepEqual(sessionVersionWarnings({ node }), []);
  const description = { ...node.description!, gossipProof: Buffer.alloc(0) };
  assert.deepEqual(subjects(sessionVersionWarnings({ node: { ...node, description } })), [
    `a manager of this swarm (0.1.0 build 582bb62b) cannot talk to worker-1 (${VERSION})`,
  ]);
});

test('a node that lacks a feature in use is named', async () => {
  const { control, store } = await controlBench();
  await control.createNetwork({ spec: networkSpec('six', { ipv6Enabled: true }) });
  const nodes = [nodeOfRelease('manager-1', 'current'), nodeOfRelease('worker-1', '582bb62b')];
  await store.batch(nodes, (tx, node) => tx.create('node', node));
  assert.equal(
    store.view((tx) => clusterVersionWarnings(tx, 'manager-1')).at(-1),
    'this swarm uses an overlay with IPv6, which requires feature level 1: upgrade worker-1 (0.1.0 build 582bb62b)',
  );
});
