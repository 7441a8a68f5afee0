import type { TestContext } from 'node:test';
import { dataVersionOf } from '../../../../../common/data/lineage.ts';
import { silentLogger } from '../../../../../common/log/logger.ts';
import { VolumePromoter } from '../../../../../manager/data/operations/sources/promotion/promoter.ts';
import { ProtectionKeeper } from '../../../../../manager/data/policies/keeper.ts';
import { StandbyController } from '../../../../../manager/data/standby/controller.ts';
import type { StandbyCopier, StoredStandby } from '../../../../../manager/data/standby/copier.ts';
import { standbyProblems } from '../../../../../manager/health/findings/data/standby-findings.ts';
import { standbyOf } from '../../../../../manager/model/volumes/copies/standby.ts';
import { recordReport } from '../../../../../manager/nodes/dispatcher/reports/volume-reports.ts';
import { Session } from '../../../../../manager/nodes/dispatcher/session.ts';
import { ReportVolumesRequest } from '../../../../../proto/gen/swarm/dispatcher.ts';
import { NodeState } from '../../../../../proto/gen/swarm/types.ts';
import { runnerOf } from '../../../../support/run-controller.ts';
import type { ServiceOptions } from '../records/move-bench.ts';
import { recordBench, USED_BY_DB } from '../records/record-bench.ts';

export const EVERY_MS = 60_000;

type Step = 'snapshot' | 'transfer' | 'promote' | 'keep';

/** Service `db` with the volumes `data` and `wal` on node `a`, and nodes that keep standby copies in memory. */
export async function standbyBench(t: TestContext, task?: ServiceOptions['task']) {
  const bench = await recordBench(t);
  const { store, clock, random, control, settled } = bench;
  /** By `NODE/VOLUME`. */
  const disks = new Map<string, StoredStandby>();
  /** What a step does before it succeeds. */
  const faults: Partial<Record<Step, ((nodeId: string) => unknown) | undefined>> = {};
  /** `NODE/VOLUME@GENERATION` */
  const kept: string[] = [];
  const calls: string[] = [];
  const step = (name: Step, nodeId: string) => {
    calls.push(`${name} ${nodeId}`);
    return faults[name]?.(nodeId);
  };
  const stampOn = (nodeId: string, volume: string) =>
    store.view((tx) => tx.get('claim', `${nodeId}/${volume}`)?.stamp);
  const standbyCopier: StandbyCopier = {
    async sync({ snapshot, fromNodeId, toNodeId, takenAtMs }, { onProgress }) {
      await step('snapshot', fromNodeId);
      onProgress({ step: 'transfer', bytes: 0, totalBytes: 1 });
      await step('transfer', toNodeId);
      for (const { name: volume, ...stamp } of snapshot.volumes)
        disks.set(`${toNodeId}/${volume}`, {
          ...stamp,
          lineage: stampOn(fromNodeId, volume)?.lineage,
          volume,
          snapshotId: snapshot.id,
          takenAtMs,
          bytes: 1,
        });
      return {
        id: snapshot.id,
        pausedMs: 1,
        sentBytes: 1,
        volumes: snapshot.volumes.map(({ name }) => ({
          name,
          stamp: stampOn(fromNodeId, name)!,
          labels: {},
          bytes: 1,
          files: 1,
        })),
      };
    },
    list: async (nodeId) => [...disks].flatMap(([key, one]) => (key.startsWith(nodeId) ? one : [])),
    inspect: async (nodeId, volume) => {
      const stamp = stampOn(nodeId, volume);
      return stamp && dataVersionOf(stamp);
    },
    async promote({ nodeId, volumes: names, generations }) {
      await step('promote', nodeId);
      const volumes = names.map((name) => ({
        name,
        stamp: { ...USED_BY_DB, id: name, generation: generations[name] },
      }));
      for (const name of names) disks.delete(`${nodeId}/${name}`);
      await recordReport(
        bench,
        new Session(nodeId, ''),
        ReportVolumesRequest.fromPartial({ volumes }),
      );
      return { kept: [] };
    },
    async keep({ nodeId, volume }) {
      await step('keep', nodeId);
      const key = `${nodeId}/${volume}`;
      kept.push(`${key}@${disks.get(key)?.generation}`);
      disks.delete(key);
    },
    async discard({ nodeId, volume }) {
      calls.push(`discard standby ${nodeId}`);
      disks.delete(`${nodeId}/${volume}`);
    },
    async discardSnapshots({ nodeId }) {
      calls.push(`discard snapshot ${nodeId}`);
    },
  };
  const components = { store, clock, random, logger: silentLogger, standbyCopier };
  const keeper = runnerOf(ProtectionKeeper, components);
  const newRunners = () => [
    runnerOf(VolumePromoter, components),
    runnerOf(StandbyController, components),
  ];
  let runners = newRunners();
  const each = (action: 'start' | 'stop') => Promise.all(runners.map((one) => one[action]()));
  await Promise.all([keeper.start(), each('start')]);
  t.after(() => Promise.all([keeper.stop(), each('stop')]));
  await bench.createService('db', { volumes: ['data', 'wal'], ...(task && { task }) });
  for (const id of ['data', 'wal']) await bench.report('a', { ...USED_BY_DB, id }, id);
  const update = (labels: Record<string, string>, remove: string[] = []) =>
    settled(control.updateVolumePolicies({ volume: 'data', labels, remove }));
  return Object.assign(bench, {
    disks,
    kept,
    faults,
    standbyCalls: calls,
    protect: () => update({ 'swarm.volume.standby': '1m' }),
    unprotect: () => update({}, ['standby']),
    promote: () => settled(control.promoteVolume({ volume: 'data' })),
    /** Touches the node's tasks, which makes the bench's agent catch up. */
    async up(nodeId: string) {
      await bench.changeNode(nodeId, { status: { state: NodeState.READY } });
      await settled(
        store.update((tx) => {
          for (const one of tx.find('task', { nodeId })) tx.update('task', { ...one });
        }),
      );
    },
    copies: () => [...disks.keys()].sort().join(' '),
    status: () => store.view((tx) => standbyOf(tx, 'data')),
    problems: () =>
      store
        .view((tx) => standbyProblems({ tx, now: clock.now() }, 'data'))
        .map(({ kind, summary, advice }) => `${kind}: ${summary}. ${advice}`)
        .join('\n'),
    async failOver(meanwhile?: () => unknown) {
      await each('stop');
      await meanwhile?.();
      runners = newRunners();
      await settled(each('start'));
    },
  });
}
