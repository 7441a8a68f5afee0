/** The leader's CPU time for the reports and the reconciliation of 10,000 volumes, against 1,000. */
import assert from 'node:assert/strict';
import { inventoryDigest } from '../../common/data/volume-stamp.ts';
import { VOLUME_RECORD_LIMITS } from '../../common/limits/volume-records.ts';
import { reconcileData } from '../../manager/model/volumes/reconcile-copy.ts';
import {
  needsFullReport,
  recordReport,
} from '../../manager/nodes/dispatcher/reports/volume-reports.ts';
import { Session } from '../../manager/nodes/dispatcher/session.ts';
import { ReportVolumesRequest } from '../../proto/gen/swarm/dispatcher.ts';
import { StampedVolume } from '../../proto/gen/swarm/volumes.ts';
import { controlBench } from '../unit/manager/control-fixture.ts';
import { type Figure, print } from './support/report.ts';

const ROUNDS = 9;
const [SMALL, LARGE] = [1_000, 10_000];
const PAGE = VOLUME_RECORD_LIMITS.perReport.max;
const CHANGES = 200;

await measure(LARGE);
const rounds: [small: Map<string, number>, large: Map<string, number>][] = [];
for (let round = 0; round < ROUNDS; round++)
  rounds.push([await measure(SMALL), await measure(LARGE)]);
const figures = [...rounds[0]![0].keys()].flatMap((what): Figure[] => [
  { what, unit: 'ms', better: 'lower', samples: rounds.map(([, large]) => large.get(what)!) },
  {
    what: `${what}, against ${SMALL}`,
    unit: 'ratio',
    better: 'lower',
    target: '≤ 10',
    samples: rounds.map(([small, large]) => large.get(what)! / small.get(what)!),
  },
]);
print(`${LARGE} volumes on one node`, [{ name: 'swarm-ts', figures }]);

/** The mean over as many clusters as hold `LARGE` volumes, so that both sizes pay for garbage collection. */
async function measure(count: number): Promise<Map<string, number>> {
  const clusters = await Promise.all(Array.from({ length: LARGE / count }, () => stepsOf(count)));
  const costs = new Map<string, number>();
  for (const what of Object.keys(clusters[0]!)) {
    const before = process.cpuUsage();
    for (const steps of clusters) await steps[what]?.();
    const { user, system } = process.cpuUsage(before);
    costs.set(what, (user + system) / 1_000 / clusters.length);
  }
  return costs.set(
    'all of these',
    [...costs.values()].reduce((a, b) => a + b),
  );
}

async function stepsOf(count: number): Promise<Record<string, () => Promise<void>>> {
  const { store, context } = await controlBench();
  const session = new Session('node', '');
  const volumeOf = (at: number) => {
    const users = [{ service: `service-${at}`, slot: 1, isPinned: true }];
    return StampedVolume.fromPartial({ name: `volume-${at}`, stamp: { id: `${at}`, users } });
  };
  const all = Array.from({ length: count }, (_, at) => volumeOf(at));
  const digest = inventoryDigest(all);
  const send = (request: Partial<ReportVolumesRequest>) =>
    recordReport(context, session, ReportVolumesRequest.fromPartial(request));
  return {
    async 'a full report'() {
      for (let at = 0; at < count; at += PAGE) {
        await send({
          volumes: all.slice(at, at + PAGE),
          isFirst: at === 0,
          isLast: at + PAGE >= count,
        });
      }
    },
    async "a new leader's pass"() {
      const index = store.appliedIndex;
      assert(!store.view((tx) => needsFullReport(tx, 'node', digest)));
      const claims = store.view((tx) => [...tx.all('claim')]);
      await store.batch(claims, (tx, { id }) => reconcileData(tx, id, context.clock.now()));
      assert.equal(store.appliedIndex, index);
    },
    async [`${CHANGES} single changes`]() {
      for (let at = count; at < count + CHANGES; at++) await send({ volumes: [volumeOf(at)] });
    },
  };
}
