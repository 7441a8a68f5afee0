import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import {
  isNewerThanStore,
  nodeAccessIn,
  onAccessRevoked,
} from '../../../../../manager/access/ca/guard/node-access.ts';
import { createRootCa } from '../../../../../manager/access/ca/pki/root-ca.ts';
import { createCertificateRequest } from '../../../../../manager/access/ca/pki/x509.ts';
import { Cluster, Node } from '../../../../../proto/gen/swarm/objects.ts';
import { NodeRole } from '../../../../../proto/gen/swarm/types.ts';
import { localStore } from '../../../../support/local-store.ts';

const NOW = Date.parse('2026-05-01T12:00:00Z');

test('a certificate is news when the store knows none that is as new', async () => {
  const root = await createRootCa(NOW);
  const { csrPem } = await createCertificateRequest();
  const identity = { nodeId: 'n', role: NodeRole.MANAGER, clusterId: 'c' };
  const issue = (now: number) => root.issue({ csrPem, identity, validityMs: 1e9, now });
  const [older, newer] = [await issue(NOW), await issue(NOW + 5_000)];
  const check = (shown: string, known: string) => {
    const nodeAccess = {
      of: () => 'worker' as const,
      certificateOf: () => known,
      catchUp: async () => undefined,
    };
    return isNewerThanStore(new X509Certificate(shown).validFrom, nodeAccess, 'n');
  };
  assert.equal(check(newer, older), true, 'it was promoted since');
  assert.equal(check(older, newer), false, 'it was demoted, and has renewed');
  assert.equal(check(older, older), false, 'it was demoted, and has yet to renew');
  assert.equal(check(older, ''), true);
});

test('a node has the role of its record, and rights are looked at when one was lost', async () => {
  const { store } = localStore();
  const of = (id: string) => store.view((tx) => nodeAccessIn(tx, 'c', id));
  let lost = 0;
  onAccessRevoked(store, () => lost++);
  assert.equal(of('n'), undefined, 'before there is a cluster');
  const update = (change: (node: Node) => Partial<Node>) =>
    store.update((tx) => {
      const node = tx.get('node', 'n')!;
      tx.update('node', { ...node, ...change(node) });
    });
  await store.update((tx) => {
    tx.create('cluster', Cluster.fromPartial({ id: 'c' }));
    tx.create('node', Node.fromPartial({ id: 'n', role: NodeRole.MANAGER }));
  });
  assert.deepEqual([of('n'), of('x')], ['manager', 'unknown']);
  lost = 0;
  await update(() => ({ status: { state: 2, message: '', addr: '', since: undefined } }));
  assert.equal(lost, 0, 'a heartbeat takes nothing away');
  await update(() => ({ role: NodeRole.WORKER }));
  assert.deepEqual([of('n'), lost], ['worker', 1]);
  await store.update((tx) => {
    const cluster = tx.get('cluster', 'c')!;
    tx.update('cluster', { ...cluster, blacklistedCertificates: { n: { expiry: undefined } } });
    tx.remove('node', 'n');
  });
  assert.deepEqual([of('n'), lost], ['removed', 2]);
});
