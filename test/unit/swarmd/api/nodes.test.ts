import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NodeRole } from '../../../../proto/gen/swarm/types.ts';
import { addNode, apiBench, NODE_ID } from './bench.ts';

test('nodes: list, filters, inspect', async () => {
  const bench = await apiBench();
  await addNode(bench.control, 'workerbbbbbbbbbbbbbbbbbbb', 'host2', NodeRole.WORKER);
  const names = async (filters: object) => {
    const query = encodeURIComponent(JSON.stringify(filters));
    const { json } = await bench.call('GET', `/nodes?filters=${query}`);
    return json.map((node: { Description: { Hostname: string } }) => node.Description.Hostname);
  };
  assert.deepEqual((await names({})).sort(), ['host1', 'host2']);
  assert.deepEqual(await names({ role: { manager: true } }), ['host1']);
  assert.deepEqual((await names({ name: { host: true } })).length, 2);
  assert.deepEqual(await names({ id: { workerb: true } }), ['host2']);
  assert.deepEqual(await names({ 'node.label': { 'zone=host2': true } }), ['host2']);
  assert.deepEqual(await names({ membership: { pending: true } }), []);
  assert.deepEqual(await names({ role: { Worker: true }, membership: { '': true } }), ['host2']);
  const { json } = await bench.call('GET', '/nodes/host1');
  assert.deepEqual(json.ManagerStatus, {
    Leader: true,
    Reachability: 'reachable',
    Addr: '10.1.0.1:2377',
  });
  assert.deepEqual(json.Status, { State: 'ready', Addr: '10.1.0.1' });
  const worker = await bench.call('GET', '/nodes/workerb');
  assert.equal(worker.json.ManagerStatus, undefined);
  const missing = await bench.call('GET', '/nodes/nope');
  assert.deepEqual([missing.status, missing.json.message], [404, 'node nope not found']);
});

test('nodes: two of one name are ambiguous', async () => {
  const bench = await apiBench();
  for (const id of ['bbb', 'ccc']) await addNode(bench.control, id, 'twin', NodeRole.WORKER);
  const { status, json } = await bench.call('GET', '/nodes/twin');
  assert.equal(status, 400);
  assert.match(
    json.message,
    /^node twin is ambiguous \(2 matches found\)\nUse one of: \w+ \(twin.*\), \w+ \(twin/,
  );
});

test('nodes: update and removal', async () => {
  const bench = await apiBench();
  const { json } = await bench.call('GET', `/nodes/${NODE_ID}`);
  const spec = { ...json.Spec, Availability: 'drain', Labels: { a: 'b' } };
  const url = `/nodes/host1/update?version=${json.Version.Index}`;
  assert.equal((await bench.call('POST', url, spec)).status, 200);
  const { json: after } = await bench.call('GET', '/nodes/host1');
  assert.deepEqual(after.Spec, { Labels: { a: 'b' }, Role: 'manager', Availability: 'drain' });
  const stale = await bench.call('POST', url, spec);
  assert.match(stale.json.message, /update out of sequence$/);
  const demoted = await bench.call('POST', `/nodes/host1/update?version=${after.Version.Index}`, {
    ...after.Spec,
    Role: 'worker',
  });
  assert.equal(
    demoted.json.message,
    'rpc error: code = FailedPrecondition desc = attempting to demote the last manager of the swarm',
  );
  const removed = await bench.call('DELETE', '/nodes/host1');
  assert.equal(removed.status, 400);
  assert.match(removed.json.message, /is a cluster manager and is a member of the raft cluster/);
});
