import type { TestContext } from 'node:test';
import { FEATURE_LEVEL } from '../../../../../common/base/version.ts';
import { silentLogger } from '../../../../../common/log/logger.ts';
import { ClaimKeeper } from '../../../../../manager/data/records/claim-keeper.ts';
import { copyState } from '../../../../../manager/model/volumes/copy-state.ts';
import { recordReport } from '../../../../../manager/nodes/dispatcher/reports/volume-reports.ts';
import { Session } from '../../../../../manager/nodes/dispatcher/session.ts';
import { UpdateServiceRequest_Rollback as Rollback } from '../../../../../proto/gen/swarm/control.ts';
import { ReportVolumesRequest } from '../../../../../proto/gen/swarm/dispatcher.ts';
import { NodeState, TaskState } from '../../../../../proto/gen/swarm/types.ts';
import type { VolumeStamp } from '../../../../../proto/gen/swarm/volumes.ts';
import { runnerOf } from '../../../../support/run-controller.ts';
import { type VolumeServiceInit, volumeService } from '../../store/volume-service.ts';
import { MoveBench } from './move-bench.ts';

/** A `MoveBench` whose nodes have stamps, which the test reports by hand. */
export async function recordBench(t: TestContext) {
  const bench = await MoveBench.start(t);
  const { store, clock, control } = bench;
  const keeper = runnerOf(ClaimKeeper, { store, clock, logger: silentLogger });
  await keeper.start();
  t.after(() => keeper.stop());
  for (const hostname of ['a', 'b', 'c']) {
    const description = { hostname, featureLevel: FEATURE_LEVEL, engine: { engineVersion: '1' } };
    await bench.changeNode(hostname, { description });
  }
  const settled = async <T>(work: Promise<T>) => {
    const result = await work;
    await bench.run();
    return result;
  };
  const send = (node: string, request: Partial<ReportVolumesRequest>) =>
    settled(recordReport(bench, new Session(node, ''), ReportVolumesRequest.fromPartial(request)));
  const service = (name = 'db') => store.view((tx) => tx.find('service', { name }))[0]!;
  return Object.assign(bench, {
    settled,
    send,
    service,
    report: (node: string, stamp: Partial<VolumeStamp> = {}, name = 'data') =>
      send(node, {
        volumes: [{ name, stamp: { id: 'x', generation: 1, ...stamp } as VolumeStamp }],
      }),
    create: (init?: VolumeServiceInit) =>
      settled(control.createService({ spec: volumeService(init) })),
    update(init: VolumeServiceInit) {
      const { id, meta } = service(init.name);
      return settled(
        control.updateService({
          serviceId: id,
          version: meta?.version,
          spec: volumeService(init),
          rollback: Rollback.NONE,
        }),
      );
    },
    remove: (name?: string) => settled(control.removeService({ id: service(name).id })),
    adopt: (nodeId: string) => settled(control.adoptVolume({ nodeId, volume: 'data' })),
    down: (node: string) => settled(bench.changeNode(node, { status: { state: NodeState.DOWN } })),
    /** Of the tasks that are meant to run: `db.1@a`, or why it waits. */
    places: () =>
      bench
        .tasks()
        .filter(({ desiredState }) => desiredState <= TaskState.COMPLETE)
        .map(({ serviceAnnotations, slot, nodeId, status }) =>
          nodeId ? `${serviceAnnotations?.name}.${slot}@${nodeId}` : status?.err,
        )
        .sort()
        .join(' '),
    states: () =>
      store
        .view((tx) => Array.from(tx.all('claim'), (one) => `${one.nodeId} ${copyState(one)}`))
        .sort(),
  });
}

export const USED_BY_DB = { users: [{ service: 'db', slot: 1, isPinned: true }] };
