import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { Startable } from '../../../../../common/async/startable.ts';
import { BackupRunner } from '../../../../../manager/data/backups/run-controller.ts';
import { BackupScheduler } from '../../../../../manager/data/backups/schedules/controller.ts';
import { VolumeRestorer } from '../../../../../manager/data/operations/sources/restore/restorer.ts';
import { AlertEvaluator } from '../../../../../manager/health/alerts/evaluation/alert-evaluator.ts';
import { diagnose } from '../../../../../manager/health/findings/diagnose.ts';
import { recordReport } from '../../../../../manager/nodes/dispatcher/reports/volume-reports.ts';
import { Session } from '../../../../../manager/nodes/dispatcher/session.ts';
import { leaderControl } from '../../../../../manager/server/operations.ts';
import { Webhook } from '../../../../../proto/gen/swarm/alerts.ts';
import {
  type BackupRun,
  type BackupRunRef,
  BackupTargetSpec,
  StartRestoreRequest,
} from '../../../../../proto/gen/swarm/backups.ts';
import { ReportVolumesRequest } from '../../../../../proto/gen/swarm/dispatcher.ts';
import type { RequestOrigin } from '../../../../../proto/gen/swarm/origin.ts';
import { type BackupPolicy, VolumeProtection } from '../../../../../proto/gen/swarm/protection.ts';
import { NodeState } from '../../../../../proto/gen/swarm/types.ts';
import type { VolumeStamp } from '../../../../../proto/gen/swarm/volumes.ts';
import { runnerOf } from '../../../../support/run-controller.ts';
import { recordBench } from '../records/record-bench.ts';
import { FakeExecutor } from './fake-executor.ts';

export const MINUTE = 60_000;
export const HOUR = 60 * MINUTE;
export const PASSWORD = 'canary-password';

export function targetSpec(
  name = 'nas',
  init: Parameters<typeof BackupTargetSpec.fromPartial>[0] = {},
): BackupTargetSpec {
  return BackupTargetSpec.fromPartial({
    annotations: { name },
    address: `/mnt/${name}`,
    password: PASSWORD,
    ...init,
  });
}

/** A leader with the target `nas`, and the service `db` on node `a` with the volumes `data` and `wal`. */
export async function backupBench(t: TestContext) {
  const bench = await recordBench(t);
  const { store, clock } = bench;
  const report = (nodeId: string, name: string, stamp: Partial<VolumeStamp>) =>
    recordReport(
      bench,
      new Session(nodeId, ''),
      ReportVolumesRequest.fromPartial({ volumes: [{ name, stamp }] }),
    );
  const claim = (id: string) => store.view((tx) => tx.get('claim', id));
  const executor = new FakeExecutor({
    report,
    stampAt: (nodeId, name) => claim(`${nodeId}/${name}`)?.stamp,
  });
  const context = {
    ...bench.context,
    backupExecutor: executor,
    clusterArchiver: executor.archiver,
  };
  const api = leaderControl(context);
  const parts: Startable[] = [];
  const stop = () => Promise.all(parts.splice(0).map((part) => part.stop()));
  t.after(stop);
  const follow = async (request: Promise<BackupRunRef>) => {
    const { runId } = await bench.settled(request);
    return () => store.view((tx) => tx.get('backupRun', runId)) ?? assert.fail('no such run');
  };
  const extras = {
    api,
    executor,
    claim,
    backupContext: context,
    async failOver(downtimeMs = 0) {
      await stop();
      await bench.run(downtimeMs);
      parts.push(
        runnerOf(BackupScheduler, context),
        runnerOf(VolumeRestorer, context),
        runnerOf(BackupRunner, context),
        runnerOf(AlertEvaluator, context),
      );
      for (const part of parts) await part.start();
      await bench.run();
    },
    async addVolume(name: string, { stack = '', service = '', node = 'a' } = {}) {
      const users = service ? [{ service, slot: 1, isPinned: true }] : [];
      await report(node, name, {
        id: name,
        generation: 1,
        users,
        origin: { stack, sharedWith: [], hasOptions: false },
      });
    },
    protect(backup: Parameters<typeof BackupPolicy.fromPartial>[0], volumes = ['data', 'wal']) {
      const assigned = { backup: { target: 'nas', ...backup } };
      return bench.settled(
        store.batch(volumes, (tx, id) => {
          const stored = tx.get('protection', id);
          tx[stored ? 'update' : 'create'](
            'protection',
            VolumeProtection.fromPartial({ ...stored, id, assigned }),
          );
        }),
      );
    },
    backUp: (volume = 'data', origin?: RequestOrigin) =>
      follow(api.startBackup({ volume, target: '' }, origin)),
    restore: (request: Partial<StartRestoreRequest> = {}, origin?: RequestOrigin) =>
      follow(
        api.startRestore(StartRestoreRequest.fromPartial({ volume: 'data', ...request }), origin),
      ),
    removeBackups: (backupIds: string[], force = false, origin?: RequestOrigin) =>
      follow(api.startRemoval({ target: '', backupIds, force }, origin)),
    verify: (readsData = false) => follow(api.startVerify({ target: '', readsData })),
    cancel: ({ id }: BackupRun, origin?: RequestOrigin) =>
      bench.settled(api.cancelBackupRun({ runId: id }, origin)),
    runs: () => store.view((tx) => [...tx.all('backupRun')]),
    async up(nodeId: string) {
      await bench.changeNode(nodeId, { status: { state: NodeState.READY } });
      // The bench's agents act only when a task changes.
      const tasks = bench.tasks().filter((task) => task.nodeId === nodeId);
      await bench.settled(
        store.batch(tasks, (tx, { id }) => tx.update('task', { ...tx.get('task', id)! })),
      );
    },
    /** `kind: summary`, a line for each finding. */
    async why() {
      const { findings } = await diagnose({
        clock,
        view: (read) => store.view(read),
        raft: { hasLeader: true, members: [] },
      });
      return findings.map(({ kind, summary }) => `${kind}: ${summary}`).join('\n');
    },
    /** The firing alerts of volumes and targets, once the evaluator has caught up. */
    async alerts() {
      await bench.run(2_000);
      return store
        .view((tx) => [...tx.all('alert')])
        .filter(({ endedAt, objectType }) => !endedAt && ['volume', 'target'].includes(objectType))
        .map(({ kind, objectName }) => `${kind} ${objectName}`);
    },
  };
  await store.update((tx) => tx.create('webhook', Webhook.fromPartial({ id: 'hook' })));
  for (const name of ['data', 'wal']) await extras.addVolume(name, { service: 'db' });
  await bench.create({ volumes: ['data', 'wal'] });
  await api.createBackupTarget({ spec: targetSpec() });
  await extras.failOver();
  return Object.assign(bench, extras);
}
