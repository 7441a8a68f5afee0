import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { AuditRecord } from '../../../../common/api/access/audit.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import { FEATURE_LEVEL } from '../../../../common/base/version.ts';
import { requiredLevel } from '../../../../manager/index.ts';
import { AuditRing } from '../../../../manager/store/audit-ring.ts';
import type { Store } from '../../../../manager/store/types.ts';
import { ChangeRecord } from '../../../../proto/gen/swarm/audit.ts';
import { fromChangeRecord } from '../../../../swarmd/audit/change-record.ts';
import { StoreMerger } from '../../../../swarmd/audit/store-merger.ts';
import { apiBench, NODE_ID } from '../api/bench.ts';
import { call as callCluster } from '../cluster-api/calls.ts';
import { testCluster } from '../cluster-api/cluster.ts';
import { testLog } from './log.ts';

const SECRET = { Name: 'key', Data: btoa('canary') };
const TaskTemplate = { ContainerSpec: { Image: 'web:1', Env: ['A=canary'] } };
const DEPLOY = {
  Spec: {
    Services: [{ Key: 'web', Spec: { Name: 'shop_web', TaskTemplate } }],
    Secrets: [{ ...SECRET, Name: 'shop_key' }],
  },
};

const summary = ({ Action, Object: name, Outcome, Detail }: AuditRecord): string =>
  [Action, name, Outcome, Detail].filter(Boolean).join(' ');

function setLevel(store: Store, featureLevel: number): Promise<void> {
  return store.update((tx) => {
    const node = tx.get('node', NODE_ID)!;
    tx.update('node', { ...node, description: { ...node.description!, featureLevel } });
  });
}

async function audited(t: TestContext, featureLevel = FEATURE_LEVEL) {
  const log = await testLog(t);
  const { call, control } = await apiBench({ audit: log.audit });
  const { store } = control;
  await setLevel(store, featureLevel);
  const shown = async (filters = {}): Promise<string[]> =>
    (await call('GET', `/audit?filters=${JSON.stringify(filters)}`)).json.Records.map(summary);
  const loseFiles = () =>
    t.mock.method(log.audit, 'read', async () => ({
      records: [],
      isTruncated: false,
      cursor: 0,
      problems: [],
    }));
  return { call, control: control.control, store, shown, loseFiles };
}

test('each change is shown once, and the same without the files', async (t) => {
  const { call, loseFiles, shown, store } = await audited(t);
  const update = async (path: string, change: object) => {
    const { Spec, Version } = (await call('GET', path)).json;
    await call('POST', `${path}/update?version=${Version.Index}`, { ...Spec, ...change });
  };
  await call('POST', '/services/create', { Name: 'web', TaskTemplate });
  await update('/services/web', { Mode: { Replicated: { Replicas: 5 } } });
  await call('DELETE', '/services/web');
  assert.ok(store.view(requiredLevel) < 3, 'records do not prevent a downgrade');
  await call('POST', '/secrets/create', SECRET);
  await call('POST', '/users/create', { Name: 'ann', Role: 'viewer' });
  for (const Name of ['a', 'b'])
    await call('POST', '/networks/create', { Name, Driver: 'overlay' });
  await call('POST', '/networks/prune');
  await call('POST', '/stacks/shop/deploy', DEPLOY);
  await update('/nodes/host1', { Availability: 'pause' });
  const expected = [
    'service.create web ok image web:1',
    'service.update web ok scale 1 → 5',
    'service.remove web ok',
    'secret.create key ok',
    'user.create ann ok role viewer',
    'network.create a ok',
    'network.create b ok',
    'network.prune ok',
    'stack.deploy shop ok revision 0 → 1',
    'node.update host1 ok role manager, availability active → pause',
  ];
  assert.deepEqual(await shown(), expected);
  await call('POST', '/secrets/create', SECRET);
  await call('POST', '/stacks/shop/deploy', { ...DEPLOY, DryRun: true });
  loseFiles();
  assert.deepEqual(await shown(), expected);
  assert.deepEqual(await shown({ object: ['web'] }), expected.slice(0, 3));
});

test('a change that the cluster API proxies to its own node is stored too', async (t) => {
  const logs = { manager: (await testLog(t)).audit, worker: (await testLog(t)).audit };
  const cluster = await testCluster(t, undefined, logs);
  const { store } = cluster.manager.control;
  await setLevel(store, FEATURE_LEVEL);
  await callCluster(cluster, 'POST', '/networks/create', { Name: 'a' });
  await callCluster(cluster, 'POST', '/networks/create', { Name: 'host2/b', Driver: 'overlay' });
  await callCluster(cluster, 'DELETE', '/networks/a');
  await callCluster(cluster, 'POST', '/networks/prune');
  const expected = [
    'network.create a ok',
    'network.create host2/b ok',
    'network.remove a ok',
    'network.prune ok',
  ];
  assert.deepEqual(
    store.auditTrail.after(0).map(({ record }) => summary(fromChangeRecord(record))),
    expected,
  );
  assert.deepEqual(
    (await callCluster(cluster, 'GET', '/audit')).json.Records.map(summary),
    expected,
  );
});

test('a deploy that is cut off after its secrets leaves a record', async (t) => {
  const { call, store } = await audited(t);
  const batch = store.batch.bind(store);
  t.mock.method(store, 'batch', async (...args: Parameters<typeof batch>) => {
    await batch(...args);
    throw new SwarmError('SWM_LEADER_LOST', 'lost');
  });
  await call('POST', '/stacks/shop/deploy', DEPLOY);
  assert.deepEqual(
    store.auditTrail.after(0).map(({ record }) => summary(fromChangeRecord(record))),
    ['stack.deploy shop unknown secrets and configs'],
  );
});

test('the store resolves the outcome of a request whose response was lost', async (t) => {
  const { call, control, shown } = await audited(t);
  const { createSecret } = control;
  t.mock.method(control, 'createSecret', async (...args: Parameters<typeof createSecret>) => {
    await createSecret(...args).catch(() => undefined);
    throw new SwarmError('SWM_LEADER_LOST', 'lost');
  });
  for (let i = 0; i < 2; i++) await call('POST', '/secrets/create', SECRET);
  assert.deepEqual(await shown(), ['secret.create key ok', 'secret.create key unknown']);
  for (const outcome of ['ok', 'unknown']) {
    assert.deepEqual(await shown({ outcome: [outcome] }), [`secret.create key ${outcome}`]);
  }
});

test('with an older manager, records are only in the files', async (t) => {
  const { call, shown, store } = await audited(t, 2);
  await call('POST', '/secrets/create', SECRET);
  assert.deepEqual([await shown(), store.auditTrail.after(0)], [['secret.create key ok'], []]);
});

test('following shows a request once, whichever copy comes first', () => {
  const ring = new AuditRing();
  const merger = new StoreMerger({ limit: 100 });
  const record = (id: string, isPartial = false) =>
    ChangeRecord.fromPartial({ id, action: id, isPartial, time: new Date(0).toISOString() });
  const inFile = (id: string) => fromChangeRecord(record(id));
  const page = (files: AuditRecord[], now = 0) => merger.merge(ring, files, now).map(summary);
  ring.add(1, record('stored'));
  ring.add(2, record('finished', true));
  ring.add(3, record('abandoned', true));
  assert.deepEqual(page([inFile('lagging')]), ['lagging ok', 'stored ok']);
  ring.add(4, record('lagging'));
  ring.add(5, record('finished'));
  assert.deepEqual(page([inFile('stored')]), ['finished ok']);
  assert.deepEqual(page([{ ...inFile('finished'), Outcome: 'failed' }]), ['finished failed']);
  assert.deepEqual(page([], 60_000), ['abandoned unknown']);
  assert.deepEqual(page([], 60_000), []);
});
