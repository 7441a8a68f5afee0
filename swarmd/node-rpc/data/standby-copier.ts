import { randomUUID } from 'node:crypto';
import { PassThrough } from 'node:stream';
import { safeCount } from '../../../common/base/safe-count.ts';
import { safeVersion } from '../../../common/data/backups/safe-version.ts';
import type { JobOptions, JobProgress } from '../../../common/data/backups/snapshot.ts';
import type {
  DiscardRequest,
  KeepRequest,
  Promotion,
  StandbyCopier,
  StandbyRef,
  StandbySync,
  StoredStandby,
  SyncResult,
} from '../../../manager/index.ts';
import type { DataVersion } from '../../../proto/gen/swarm/volumes.ts';
import type { SnapshotOffer } from '../../../worker/index.ts';
import { STANDBY_PATH, TRANSFER_PATH, type TransferStep } from '../protocol.ts';
import type { StandbyRequest } from '../server/standby.ts';
import { type NodeAccess, type NodeCall, readJob, withNodeSession } from './node-session.ts';
import { relayPass } from './relay-pass.ts';

/** Bound what a node can make the leader store. */
const NAME_LENGTH_MAX = 255;
const TIMESTAMP_MAX = Date.UTC(9999, 0);

type OnProgress = JobOptions['onProgress'];

/** Relays snapshots to the nodes that keep standby copies. */
export class NodeStandbyCopier implements StandbyCopier {
  readonly #nodes: NodeAccess;

  constructor(nodes: NodeAccess) {
    this.#nodes = nodes;
  }

  sync(request: StandbySync, { onProgress, signal }: JobOptions): Promise<SyncResult> {
    const { mayDefer, snapshot, takenAtMs, toNodeId } = request;
    // The nodes must tell two calls apart, even if they name the same snapshot.
    const id = randomUUID();
    const sync = { id, snapshotId: snapshot.id, volumes: snapshot.volumes, takenAtMs, mayDefer };
    const held = { ...request, snapshot: { ...snapshot, id } };
    let last: JobProgress = { step: 'snapshot', bytes: 0, totalBytes: 0 };
    const report: OnProgress = (progress) => {
      last = progress;
      onProgress(progress);
    };
    return withNodeSession(this.#nodes, signal, async (call) => {
      const onTarget = <T>(step: StandbyRequest) =>
        this.#job<T>(call, toNodeId, step, () => onProgress(last));
      await onTarget({ step: 'begin', sync });
      const result = await this.#withSnapshot(call, held, report, async (offer) => {
        const volumes = snapshot.volumes
          .flatMap(({ name }) => offer.volumes.find((one) => one.name === name) ?? [])
          .map((one) => ({
            ...one,
            stamp: { ...one.stamp, lineage: safeVersion(one.stamp).lineage },
            bytes: safeCount(one.bytes),
            files: safeCount(one.files),
          }));
        const totalBytes = safeCount(volumes.reduce((sum, { bytes }) => sum + bytes, 0));
        let [done, sentBytes] = [0, 0];
        const onBytes = (bytes: number) =>
          report({ step: 'transfer', bytes: Math.min(done + bytes, totalBytes), totalBytes });
        onBytes(0);
        const changed = await onTarget<string[] | 'deferred'>({ step: 'admit', sync, offer });
        const isDeferred = changed === 'deferred';
        for (const { bytes, name } of volumes) {
          if (!isDeferred && changed.includes(name))
            sentBytes += await this.#pass(call, held, name, onBytes);
          done += bytes;
        }
        return {
          id: snapshot.id,
          pausedMs: safeCount(Math.ceil(offer.pausedMs)),
          volumes,
          sentBytes,
          isDeferred,
        };
      });
      if (!result.isDeferred) await onTarget({ step: 'commit', sync });
      return result;
    });
  }

  list(nodeId: string, signal: AbortSignal): Promise<StoredStandby[]> {
    return withNodeSession(this.#nodes, signal, async (call) =>
      (await this.#job<StoredStandby[]>(call, nodeId, { step: 'list' })).map((copy) => ({
        volume: safeName(copy.volume),
        snapshotId: safeName(copy.snapshotId),
        takenAtMs: Math.min(safeCount(Math.floor(copy.takenAtMs)), TIMESTAMP_MAX),
        ...safeVersion(copy),
        bytes: safeCount(copy.bytes),
      })),
    );
  }

  promote(promotion: Promotion, signal: AbortSignal): Promise<{ kept: string[] }> {
    const { nodeId, volumes } = promotion;
    return withNodeSession(this.#nodes, signal, async (call) => {
      const { kept } = await this.#job<{ kept: string[] }>(call, nodeId, {
        step: 'promote',
        promotion,
      });
      return { kept: kept.slice(0, volumes.length).map(safeName) };
    });
  }

  inspect(nodeId: string, volume: string, signal: AbortSignal): Promise<DataVersion | undefined> {
    return withNodeSession(this.#nodes, signal, async (call) => {
      const version = await this.#job<DataVersion | null>(call, nodeId, {
        step: 'inspect',
        volume,
      });
      return version ? safeVersion(version) : undefined;
    });
  }

  async keep({ nodeId, volume, snapshotId }: KeepRequest, signal: AbortSignal): Promise<void> {
    await withNodeSession(this.#nodes, signal, (call) =>
      this.#job(call, nodeId, { step: 'keep', volume, snapshotId }),
    );
  }

  async discard({ nodeId, volume, reason }: DiscardRequest, signal: AbortSignal): Promise<void> {
    const successor = reason.kind === 'superseded' ? reason.successor : undefined;
    await withNodeSession(this.#nodes, signal, (call) =>
      this.#job(call, nodeId, { step: 'discard-standby', volumes: [volume], reason, successor }),
    );
  }

  async discardSnapshots({ nodeId, volumes }: StandbyRef, signal: AbortSignal): Promise<void> {
    await withNodeSession(this.#nodes, signal, (call) =>
      this.#job(call, nodeId, { step: 'discard-snapshot', volumes }),
    );
  }

  /** Rejects unless the source held the snapshot until `action` ended. */
  async #withSnapshot<T>(
    call: NodeCall,
    { fromNodeId, snapshot }: StandbySync,
    onProgress: OnProgress,
    action: (offer: SnapshotOffer) => Promise<T>,
  ): Promise<T> {
    const body = new PassThrough();
    body.write(encode({ step: 'snapshot', snapshot }));
    const response = await call(fromNodeId, STANDBY_PATH, body);
    return new Promise<T>((resolve, reject) => {
      let result: Promise<T> | undefined;
      // Later heartbeats would hide a stalled target.
      const onSnapshot: OnProgress = (progress) =>
        result ?? onProgress({ ...progress, step: 'snapshot' });
      const onOffer = (offer: SnapshotOffer) => {
        if (result) return;
        result = action(offer);
        result.then(() => body.end(), reject);
      };
      readJob(response, this.#nodes.nodeName(fromNodeId), onSnapshot, onOffer).then(
        () => result && resolve(result),
        reject,
      );
    });
  }

  #pass(
    call: NodeCall,
    { fromNodeId, snapshot, toNodeId }: StandbySync,
    volume: string,
    onBytes: (bytes: number) => void,
  ): Promise<number> {
    const path = (step: TransferStep) =>
      `${TRANSFER_PATH}?${new URLSearchParams({ step, id: snapshot.id, volume, standby: 'true' })}`;
    return relayPass({
      index: () => call(toNodeId, path('index')),
      send: (body) => call(fromNodeId, path('send'), body),
      receive: (body) => call(toNodeId, path('receive'), body),
      hasProbes: true,
      targetName: this.#nodes.nodeName(toNodeId),
      onProgress: ({ bytes }) => onBytes(bytes),
    });
  }

  async #job<T>(
    call: NodeCall,
    nodeId: string,
    request: StandbyRequest,
    onProgress?: OnProgress,
  ): Promise<T> {
    const response = await call(nodeId, STANDBY_PATH, encode(request));
    return readJob<T>(response, this.#nodes.nodeName(nodeId), onProgress);
  }
}

function encode(request: StandbyRequest): string {
  return `${JSON.stringify(request)}\n`;
}

function safeName(name: unknown): string {
  return String(name).slice(0, NAME_LENGTH_MAX);
}
