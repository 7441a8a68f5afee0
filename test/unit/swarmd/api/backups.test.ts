import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Caller } from '../../../../common/api/access/roles.ts';
import type { BackupObject } from '../../../../common/api/data/backups.ts';
import type { StoredBackup } from '../../../../common/data/backups/stored-backup.ts';
import type { BackupExecutor } from '../../../../manager/index.ts';
import { BackupRun, BackupTarget } from '../../../../proto/gen/swarm/backups.ts';
import { VolumeClaim } from '../../../../proto/gen/swarm/objects.ts';
import { VolumeProtection } from '../../../../proto/gen/swarm/protection.ts';
import { KeptCopy_Reason as Reason } from '../../../../proto/gen/swarm/volumes.ts';
import { setCaller } from '../../../../swarmd/api/access/caller.ts';
import { clusterEvents } from '../../../../swarmd/api/events/cluster-events.ts';
import { clusterOf } from '../../../../swarmd/api/lookup.ts';
import { apiBench, NODE_ID } from './bench.ts';

const DEPLOYER: Caller = { Name: 'ann', Role: 'deployer', Stacks: ['a'], Via: 'token' };
const PASSWORD = 'canary-password';
const versionOf = (dataId: string) => ({ dataId, generation: 1, lineage: undefined });

/** Stacks `a` and `b` each have a volume, a backup and a queued run. */
async function benchAs(caller?: Caller) {
  const executor: Pick<BackupExecutor, 'list'> = {
    list: async (_target, kind) =>
      kind === 'cluster'
        ? [backup('state', { volume: '', stack: '', takenAtMs: 9 })]
        : [
            backup('a2', { group: ['a_db', 'a_wal'], version: versionOf('a_db') }),
            backup('a1', { version: versionOf('earlier') }),
            backup('b1'),
            backup('a0', { clusterId: 'other' }),
          ],
  };
  const bench = await apiBench({ backupExecutor: executor as BackupExecutor });
  if (caller) bench.app.addHook('onRequest', async ({ raw }) => setCaller(raw, caller));
  const { store } = bench.control;
  function backup(id: string, more: Partial<StoredBackup> = {}): StoredBackup {
    const [stack, clusterId] = [id.charAt(0), store.view(clusterOf).id];
    return {
      id,
      snapshotId: id,
      clusterId,
      stack,
      volume: `${stack}_db`,
      group: [],
      takenAtMs: 1,
      bytes: 1,
      ...more,
    };
  }
  await store.update((tx) => {
    const spec = { annotations: { name: 'nas' }, address: '/nas', password: PASSWORD };
    tx.create('backupTarget', BackupTarget.fromPartial({ id: 't1', spec }));
    for (const volume of ['a_db', 'a_nfs', 'a_old', 'b_db']) {
      const origin = { stack: volume.charAt(0), hasOptions: volume === 'a_nfs' };
      const claim = {
        id: `${NODE_ID}/${volume}`,
        nodeId: NODE_ID,
        volume,
        stamp: { id: volume, origin },
        owners: volume === 'a_old' ? [] : [{ service: volume, slot: 1 }],
      };
      tx.create('claim', VolumeClaim.fromPartial(claim));
    }
    for (const stack of ['a', 'b']) {
      const volumes = [{ name: `${stack}_db`, stack }];
      tx.create(
        'backupRun',
        BackupRun.fromPartial({ id: `run${stack}`, target: 'nas', stack, volumes }),
      );
    }
  });
  const ids = async (url: string) =>
    (await bench.call('GET', url)).json.map(({ ID }: { ID: string }) => ID);
  return { ...bench, executor, ids, store };
}

test('backups are listed from both repositories, and filtered', async () => {
  const { call, ids } = await benchAs();
  const { json } = await call('GET', '/backups');
  assert.deepEqual(
    json.map(({ ID, Complete, OtherCluster }: BackupObject) => `${ID} ${Complete} ${OtherCluster}`),
    ['state true false', 'a2 false false', 'a1 true false', 'b1 true false', 'a0 true true'],
  );
  assert.deepEqual(await ids('/backups?cluster=1'), ['state']);
  assert.deepEqual(await ids('/backups?stack=b'), ['b1']);
  assert.deepEqual(await ids('/backups?target=nas&volume=b_db'), ['b1']);
});

test("a deployer sees and cancels only its stack's backups and runs", async () => {
  const { call, ids } = await benchAs(DEPLOYER);
  assert.deepEqual(await ids('/backups'), ['a2', 'a1']);
  assert.deepEqual(await ids('/backups?cluster=1'), []);
  assert.deepEqual(await ids('/backup-runs'), ['runa']);
  assert.deepEqual((await call('GET', '/stacks/a/backup-volumes')).json, {
    Volumes: ['a_db'],
    Warnings: [
      'a_nfs is skipped: it has driver options',
      'a_old is skipped: no service is pinned to it; name it to back it up',
    ],
  });
  assert.equal(
    (await call('POST', '/backups/restore', { Volume: 'b_db', DryRun: true })).status,
    404,
  );
  assert.equal((await call('POST', '/backup-runs/runb/cancel')).status, 404);
  assert.equal((await call('POST', '/backup-runs/run/cancel')).json.Phase, 'cancelled');
});

test("responses, errors and events lack a target's password", async () => {
  const { call, executor, store } = await benchAs();
  const events: ReturnType<typeof clusterEvents> = [];
  store.subscribe((commit) => events.push(...clusterEvents(commit, 0)));
  executor.list = () => Promise.reject(new Error(`refused ${PASSWORD}`));
  const update = async (Cluster: object) => {
    await call('POST', '/backup-targets/nas/update', { Cluster });
    return (await call('GET', '/backup-targets/nas')).json;
  };
  const policy = { Schedule: '@daily', TimeZone: 'Asia/Tokyo', Keep: 'daily=7' };
  const target = await update(policy);
  assert.deepEqual(target.Cluster, policy);
  assert.equal((await update({})).Cluster.Schedule, '');
  await call('POST', '/backup-runs/runa/cancel');
  const { text } = await call('GET', '/backups');
  assert.match(text, /refused/);
  assert.deepEqual(
    events.map(({ type, action }) => `${type} ${action}`),
    ['backup-target update', 'backup-target update', 'backup cancelled'],
  );
  assert.doesNotMatch(JSON.stringify([target, text, events]), /canary/);
});

test('an ambiguous request starts and cancels nothing', async () => {
  const { call } = await benchAs();
  for (const [url, body, cause] of [
    ['/backups/create', {}, /either a Volume or Cluster/],
    ['/backups/restore', { Volume: 'a_db', NewName: 'copy' }, /unknown field NewName/],
    ['/backup-runs/run/cancel', {}, /ambiguous/],
  ] as const)
    assert.match((await call('POST', url, body)).text, cause);
});

test('a list and a dry run of a removal say which backups are kept, earlier or the newest', async () => {
  const { call, store } = await benchAs(DEPLOYER);
  const backups = { target: 'nas', kept: [{ backupId: 'a1', reason: Reason.DIVERGED }] };
  await store.update((tx) =>
    tx.create('protection', VolumeProtection.fromPartial({ id: 'a_db', backups })),
  );
  const listed: BackupObject[] = (await call('GET', '/backups')).json;
  assert.deepEqual(
    listed.map(({ DataID, EarlierVolume, Kept }) => [DataID, EarlierVolume, Kept]),
    [
      ['a_db', false, undefined],
      ['earlier', true, 'diverged'],
    ],
  );
  const remove = (body: object) => call('POST', '/backups/remove', body);
  const { json } = await remove({ IDs: ['a1'], DryRun: true });
  // The later backup is incomplete.
  assert.deepEqual([json.Backups, json.Newest], [listed.slice(1), ['a1']]);
  assert.equal((await remove({ IDs: ['b1'], DryRun: true })).status, 404);
  assert.equal((await remove({ IDs: ['a1'], Dry: true })).status, 400);
});
