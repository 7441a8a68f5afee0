import type { IncomingMessage, ServerResponse } from 'node:http';
import { readJsonLines } from '../../../common/async/json-lines.ts';
import { invalid } from '../../../common/base/errors.ts';
import type { JobOptions, SnapshotRequest } from '../../../common/data/backups/snapshot.ts';
import { dataVersionOf } from '../../../common/data/lineage.ts';
import type { DiscardReason } from '../../../common/data/standby-discard.ts';
import { TRANSFER_LIMITS } from '../../../common/limits/engine.ts';
import type { Promotion, StoredStandby } from '../../../manager/index.ts';
import type {
  SnapshotOffer,
  StandbySuccessor,
  SyncRef,
  VolumeStandbys,
} from '../../../worker/index.ts';
import { serveJob } from './job.ts';

export type StandbyRequest =
  /** Its first result is the `SnapshotOffer`. The snapshot is held until the request's body ends. */
  | { readonly step: 'snapshot'; readonly snapshot: SnapshotRequest }
  | { readonly step: 'begin' | 'commit'; readonly sync: SyncRef }
  | { readonly step: 'admit'; readonly sync: SyncRef; readonly offer: SnapshotOffer }
  | { readonly step: 'list' }
  | { readonly step: 'promote'; readonly promotion: Promotion }
  | { readonly step: 'keep'; readonly volume: string; readonly snapshotId: string }
  | { readonly step: 'inspect'; readonly volume: string }
  | { readonly step: 'discard-snapshot'; readonly volumes: readonly string[] }
  | {
      readonly step: 'discard-standby';
      readonly volumes: readonly string[];
      /** Absent up to 0.4.0. */
      readonly reason?: DiscardReason;
      /** Repeats that of the reason for a node of 0.4.0, which deletes the copy without one. */
      readonly successor?: StandbySuccessor | undefined;
    };

export interface ServeStandbyComponents {
  readonly standbys: VolumeStandbys;
  readonly flushVolumes: () => Promise<void>;
}

/** See `STANDBY_PATH`. */
export function serveStandby(
  components: ServeStandbyComponents,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  return serveJob(response, async (options) => {
    const lines = readJsonLines<StandbyRequest>(request, { maxBytes: TRANSFER_LIMITS.record.max });
    const call: StandbyRequest | undefined = (await lines.next()).value;
    if (call?.step === 'snapshot') {
      return components.standbys.source.hold(call.snapshot, options, async (result) => {
        response.write(`${JSON.stringify({ result })}\n`);
        await lines.next();
      });
    }
    await lines.next();
    return runStep(components, call, options);
  });
}

async function runStep(
  { flushVolumes, standbys }: ServeStandbyComponents,
  call: StandbyRequest | undefined,
  { signal }: JobOptions,
): Promise<unknown> {
  switch (call?.step) {
    case 'begin':
    case 'commit':
      return standbys.target[call.step](call.sync, signal);
    case 'admit':
      return standbys.target.admit(call.sync, call.offer.volumes, signal);
    case 'list':
      return (await standbys.list()).map(
        ({ bytes, name, snapshotId, stamp, takenAtMs }): StoredStandby => ({
          volume: name,
          snapshotId,
          takenAtMs,
          ...dataVersionOf(stamp),
          bytes,
        }),
      );
    case 'promote': {
      const result = await standbys.promote(call.promotion, signal);
      await flushVolumes();
      return result;
    }
    case 'inspect': {
      const version = await standbys.inspect(call.volume, signal);
      await flushVolumes();
      return version;
    }
    case 'keep':
      return standbys.keep(call.volume, call.snapshotId, signal);
    case 'discard-standby': {
      const { successor } = call;
      const reason = call.reason ?? (successor && { kind: 'superseded', successor });
      for (const name of call.volumes)
        await standbys.discard(name, reason ?? { kind: 'unstated' }, signal);
      // A copy that became a volume is in the store before the leader forgets its placement.
      return flushVolumes();
    }
    case 'discard-snapshot':
      return standbys.source.discard(call.volumes);
    default:
      throw invalid(`unknown standby step "${call?.step}"`);
  }
}
