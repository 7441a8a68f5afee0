import assert from 'node:assert/strict';
import { test } from 'node:test';
import { apiBench, NODE_ID, setLevel } from './bench.ts';

/** As the Docker CLI sends it without other flags. */
const FORCED = {
  ListenAddr: '0.0.0.0:2377',
  ForceNewCluster: true,
  Spec: {
    Labels: null,
    Orchestration: {},
    Raft: { ElectionTick: 0, HeartbeatTick: 0 },
    CAConfig: {},
    EncryptionConfig: { AutoLockManagers: false },
  },
  AutoLockManagers: false,
  Availability: '',
  DefaultAddrPool: [],
  SubnetSize: 24,
};

test('a forced init applies what it sets, and keeps all other settings', async () => {
  const { call } = await apiBench();
  const force = async (change: object) => {
    const { status, text } = await call('POST', '/swarm/init', { ...FORCED, ...change });
    assert.equal(status, 200, text);
    const { Spec } = (await call('GET', '/swarm')).json;
    const { Availability } = (await call('GET', `/nodes/${NODE_ID}`)).json.Spec;
    const { Orchestration, Raft, EncryptionConfig } = Spec;
    return [
      Orchestration.TaskHistoryRetentionLimit,
      Raft.ElectionTick,
      EncryptionConfig.AutoLockManagers,
      Availability,
    ];
  };
  const Spec = { Orchestration: { TaskHistoryRetentionLimit: 9 }, raft: { electiontick: 20 } };
  const set = [9, 20, true, 'drain'];
  assert.deepEqual(await force({ Spec, AutoLockManagers: true, Availability: 'drain' }), set);
  assert.deepEqual(await force({}), set);
  const cleared = {
    Spec: { ...FORCED.Spec, Orchestration: { TaskHistoryRetentionLimit: 0 } },
    AutoLockManagers: undefined,
    Availability: 'active',
  };
  assert.deepEqual(await force(cleared), [0, 20, false, 'active']);
});

test('a forced init applies the data path settings', async () => {
  const bench = await apiBench();
  await setLevel(bench, 4);
  await bench.call('POST', '/swarm/init', { ...FORCED, Spec: { DataPath: { Filter: 'enforce' } } });
  const { DataPath } = (await bench.call('GET', '/swarm')).json.Spec;
  assert.deepEqual(DataPath, { Filter: 'enforce', Encryption: 'none' });
});

test('a forced init refuses what it cannot apply, before it changes anything', async () => {
  const { call, node } = await apiBench();
  for (const [change, message] of [
    [{ DataPathPort: 7789 }, /data path port of an existing swarm cannot be changed/],
    [{ DefaultAddrPool: ['10.20.0.0/16'] }, /default address pool of an existing swarm/],
    [{ SubnetSize: 26 }, /subnet size of an existing swarm/],
    [{ Spec: { CAConfig: { NodeCertExpiry: 1e9 } } }, /minimum certificate expiry/],
  ] as const) {
    const { status, json } = await call('POST', '/swarm/init', { ...FORCED, ...change });
    assert.equal(status, 400);
    assert.match(json.message, message);
  }
  assert.deepEqual(node.calls, []);
});
