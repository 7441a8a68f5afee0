import { rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Clock } from '../../../../common/async/clock.ts';
import { conflict, SwarmError } from '../../../../common/base/errors.ts';
import { keptName } from '../../../../common/data/backups/kept-name.ts';
import { withMeasured } from '../../../../common/data/lineage.ts';
import { isStale } from '../../../../common/data/volume-stamp.ts';
import { TRANSFER_LIMITS } from '../../../../common/limits/engine.ts';
import { machineFiles } from '../../../../common/system/storage/files.ts';
import type { VolumeStamp } from '../../../../proto/gen/swarm/volumes.ts';
import { checkReplaceable, checkSendable, type TargetContent } from '../../volume/stamp-rules.ts';
import type { Volumes } from '../../volume/volumes.ts';
import { install } from '../install.ts';
import type { StandbySuccessor } from '../install-rules.ts';
import { VolumeBackups } from './backups.ts';
import { EpochFence } from './epoch-fence.ts';
import { interrupted } from './frames.ts';
import { type Provenance, provenancePath, readProvenance, writeProvenance } from './provenance.ts';
import { sendIndex } from './send-index.ts';
import { dataPath, indexPath } from './staged-index.ts';
import { type Staging, transferKey } from './staging.ts';
import { type OperationIo, runOperation } from './transfer-process.ts';
import type { TreeSize } from './tree-summary.ts';

export interface TransferRef {
  readonly id: string;
  readonly volume: string;
  /** A fencing token: it grows with each leader that takes the move over. */
  readonly epoch: number;
  /** The copy continues the source's stamp, and passes use probes. Leaders before 0.3.0 never ask for that. */
  readonly isStamped?: boolean;
  /** See `SnapshotSource`. */
  readonly mayShrink?: boolean;
}

/** What the target must know of the source to accept it. */
export interface VolumeOffer extends TreeSize {
  readonly transfers: readonly string[];
  readonly stamp?: VolumeStamp | undefined;
}

/** The standby copies from which a move can start. */
export interface Seeds {
  /** The copy that `successor` may consume, since it has all its writes. */
  find(volume: string, successor: StandbySuccessor): TreeSize | undefined;
  /** Whether the tree `dir` started as the standby copy. */
  isSeeded(volume: string, dir: string): Promise<boolean>;
  /** Creates the staged copy `staging`, if there is a usable standby copy. */
  seed(
    volume: string,
    successor: StandbySuccessor,
    staging: string,
    signal: AbortSignal,
  ): Promise<void>;
}

export type Streaming = Required<OperationIo>;

/** This node's side of volume moves, as source or target. See docs/internals/data-operations.md#transfer. */
export class VolumeTransfers {
  readonly backups: VolumeBackups;
  readonly #volumes: Volumes;
  readonly #staging: Staging;
  readonly #seeds: Seeds;
  readonly #epochs = new EpochFence();
  /** By volume: the last source that was admitted. After a restart, a move does without the standby copy. */
  readonly #admitted = new Map<string, StandbySuccessor>();
  /** Volumes whose next move does without the standby copy, since they may shrink at every shutdown. */
  readonly #unseeded = new Set<string>();

  constructor(components: {
    readonly volumes: Volumes;
    readonly staging: Staging;
    readonly seeds: Seeds;
    readonly clock: Clock;
  }) {
    this.#seeds = components.seeds;
    this.backups = new VolumeBackups(components);
    this.#volumes = components.volumes;
    this.#staging = components.staging;
  }

  /** On the source. */
  async offer(ref: TransferRef, signal: AbortSignal): Promise<VolumeOffer> {
    const { mountpoint } = this.#volumes.inspectPlain(ref.volume);
    this.#stampToSend(ref);
    const { bytes, files } = await runOperation('summarize', { dir: mountpoint }, { signal });
    await this.#volumes.stamps.noteSize(ref.volume, { bytes, files });
    const stamp = this.#stampToSend(ref);
    return {
      bytes,
      files,
      stamp,
      transfers: (await readProvenance(dirname(mountpoint))).transfers,
    };
  }

  /** On the source: reads the target's index, and writes the changes. */
  async send(ref: TransferRef, isFinal: boolean, io: Streaming): Promise<void> {
    const { id, volume } = ref;
    this.#fence(ref);
    const pass = async (signal: AbortSignal) => {
      const { labels, mountpoint: dir } = this.#volumes.inspectPlain(volume);
      if (isFinal && ref.isStamped) {
        await this.#volumes.stamps.ensure(volume);
        signal.throwIfAborted();
        await this.#volumes.stamps.seal(volume, id);
      }
      const stamp = this.#stampToSend(ref);
      const provenance = await readProvenance(dirname(dir));
      const transfers = [...provenance.transfers, id].slice(-TRANSFER_LIMITS.lineage.max);
      const options = {
        dir,
        isFinal,
        hasProbes: ref.isStamped === true,
        origin: { labels, stamp, transfers },
      };
      const summary = await runOperation('send', options, { ...io, signal });
      if (!isFinal || !summary) return;
      const sent = { transfer: id, fingerprint: summary.fingerprint };
      // Best effort: a full disk is a common reason for a move.
      await writeProvenance(dirname(dir), { ...provenance, sent }).catch(() => undefined);
    };
    await this.#staging.exclusive(`send-${id}`, io.signal, (signal) =>
      isFinal ? this.#volumes.whileUnused(volume, () => pass(signal)) : pass(signal),
    );
  }

  /** On the target: rejects if the volume would not fit, or would overwrite other data. */
  async admit(ref: TransferRef, offer: VolumeOffer, signal: AbortSignal): Promise<void> {
    this.#volumes.checkUnused(ref.volume);
    if (!(await this.#isInstalled(ref))) {
      const content = await this.#contentOf(ref.volume, offer.transfers, signal);
      checkReplaceable(ref.volume, this.#volumes.stamps.get(ref.volume), offer.stamp, content);
    }
    const successor = successorOf(ref, offer.stamp, offer);
    const seed = this.#unseeded.has(ref.volume)
      ? undefined
      : this.#seeds.find(ref.volume, successor);
    if (seed) this.#admitted.set(ref.volume, successor);
    else this.#admitted.delete(ref.volume);
    const dir = dataPath(this.#staging.pathOf(transferKey(ref.id)));
    const staged = (await machineFiles.exists(dir))
      ? await runOperation('summarize', { dir }, { signal })
      : seed;
    await this.#staging.disk.require(`volume ${ref.volume}`, {
      bytes: offer.bytes - (staged?.bytes ?? 0),
      files: offer.files - (staged?.files ?? 0),
    });
    // Each file of the standby copy that has changed is copied whole.
    if (seed) await this.#staging.disk.expect(offer);
  }

  /** On the source: the ID of the data that a stamped move sends. */
  dataId(ref: TransferRef): string {
    return this.#stampToSend(ref)?.id ?? '';
  }

  /** On the target: writes the index of what is staged, which starts as the standby copy of `dataId`. */
  async index(ref: TransferRef, io: Streaming, dataId = ''): Promise<void> {
    await this.#withStaging(ref, io.signal, async (staging, signal) => {
      const successor = this.#admitted.get(ref.volume);
      if (successor?.dataId === dataId && !(await machineFiles.exists(staging)))
        await this.#seeds.seed(ref.volume, successor, staging, signal);
      await this.#staging.create(transferKey(ref.id));
      await sendIndex(runOperation, staging, ref.isStamped === true, { ...io, signal });
    });
  }

  /** On the target: applies the source's changes, and writes each `PassReport` as a JSON line. */
  async receive(ref: TransferRef, io: Streaming): Promise<void> {
    await this.#withStaging(ref, io.signal, async (staging, signal) => {
      if (!(await machineFiles.exists(indexPath(staging)))) throw interrupted();
      await rm(provenancePath(staging), { force: true });
      const { isFinal, origin, sourceSize } = await runOperation(
        'receive',
        { staging },
        { ...io, input: this.#staging.disk.receiving(io.input), signal },
      );
      if (isFinal) await writeProvenance(staging, { ...origin, sourceSize });
    });
  }

  /**
   * On the target: turns the staged copy of a final pass into the volume, at most once. A swarm that
   * was recovered from a backup may repeat a completed move, whose copy has newer data by then.
   */
  async install(ref: TransferRef, signal: AbortSignal): Promise<void> {
    await this.#withStaging(ref, signal, async (staging, stop) => {
      if (!(await this.#isInstalled(ref))) await this.#swapIn(ref, staging, stop);
      this.#unseeded.delete(ref.volume);
      await this.#staging.discard(transferKey(ref.id));
    });
  }

  /** On the target: removes the staged copy. An installed one becomes stale; without stamps it is removed, if unused. */
  async discard(ref: TransferRef, signal: AbortSignal): Promise<void> {
    const { id, volume } = ref;
    await this.#withStaging(ref, signal, async (staging, stop) => {
      await this.#staging.discard(transferKey(id));
      if (ref.isStamped) return void (await this.#volumes.stamps.abandon(volume, id));
      if (!(await this.#isInstalled(ref))) return;
      await this.#checkUnmodified(volume, stop);
      if (this.#volumes.users(volume).length === 0)
        return this.#volumes.remove(volume, true, 'replaced');
      // Stopped containers keep the volume from being removed, so it is emptied.
      await this.#staging.create(transferKey(id));
      const { labels } = this.#volumes.inspect(volume);
      const source = { kind: 'move', stamp: undefined, content: 'unchanged-ancestor' } as const;
      await this.#volumes.whileUnused(volume, () =>
        install(this.#volumes, [{ name: volume, dir: staging, labels, source, keptAs: '' }]),
      );
      await this.#staging.discard(transferKey(id));
    });
  }

  /** Throws for a stale copy, and for one that belongs to another move. */
  #stampToSend({ id, isStamped, volume }: TransferRef): VolumeStamp | undefined {
    const stamp = this.#volumes.stamps.get(volume);
    checkSendable(volume, stamp, id);
    return isStamped ? stamp : undefined;
  }

  async #swapIn(ref: TransferRef, staging: string, signal: AbortSignal): Promise<void> {
    const { id, volume } = ref;
    const { labels, sourceSize, stamp, transfers } = await readProvenance(staging);
    const isFinal = transfers.at(-1) === id && (!ref.isStamped || stamp?.transfer === id);
    if (!isFinal || !(await machineFiles.exists(indexPath(staging)))) {
      const message = `no complete copy of volume ${volume} is staged`;
      throw new SwarmError('SWM_FAILED_PRECONDITION', message, { hint: 'Repeat the move.' });
    }
    await this.#checkSeed(ref, staging, { sourceSize, stamp }, signal);
    const dir = this.#volumes.directoryOf(volume);
    await this.#volumes.whileUnused(volume, async () => {
      const content = await this.#contentOf(volume, transfers, signal);
      // Without an index, the replaced directory cannot pass for a staged copy after a crash.
      await rm(indexPath(dir), { force: true });
      const source = { kind: 'move', stamp, content, sourceSize } as const;
      const keptAs = ref.mayShrink ? '' : keptName(volume, id);
      await install(this.#volumes, [{ name: volume, dir: staging, labels, source, keptAs }]);
      await rm(indexPath(dir), { force: true });
    });
  }

  /** A copy that started as the standby copy consumes it, so the volume must not have been emptied since. */
  async #checkSeed(
    ref: TransferRef,
    staging: string,
    { sourceSize, stamp }: Pick<Provenance, 'sourceSize' | 'stamp'>,
    signal: AbortSignal,
  ): Promise<void> {
    if (!(await this.#seeds.isSeeded(ref.volume, staging))) return;
    // The peak was measured on the source, whose preallocated space is holes here.
    const size =
      sourceSize ?? (await runOperation('summarize', { dir: dataPath(staging) }, { signal }));
    if (this.#seeds.find(ref.volume, successorOf(ref, stamp, size))) return;
    this.#unseeded.add(ref.volume);
    throw conflict(
      `volume ${ref.volume} lost most of its files during the move, which would consume its standby copy`,
      'If that was meant, repeat the move: it then keeps that copy.',
    );
  }

  /** The provenance is written after the last file of a transfer, and again only when the copy is sent on. */
  async #checkUnmodified(volume: string, signal: AbortSignal): Promise<void> {
    const { mountpoint: dir } = this.#volumes.inspectPlain(volume);
    const { changedAtMs } = await runOperation('summarize', { dir }, { signal });
    const { mtimeMs } = await stat(provenancePath(dirname(dir)));
    if (changedAtMs <= mtimeMs && !(await readProvenance(dirname(dir))).sent) return;
    const message = `volume ${volume} was modified after it was copied here, so it is kept`;
    throw new SwarmError('SWM_CONFLICT', message);
  }

  #withStaging(
    ref: TransferRef,
    signal: AbortSignal,
    action: (staging: string, signal: AbortSignal) => Promise<void>,
  ): Promise<void> {
    this.#fence(ref);
    const key = transferKey(ref.id);
    return this.#staging.exclusive(key, signal, (stop) => action(this.#staging.pathOf(key), stop));
  }

  #fence(ref: TransferRef): void {
    this.#epochs.check(ref, `the move of ${ref.volume}`);
  }

  async #isInstalled({ id, volume }: TransferRef): Promise<boolean> {
    const stamp = this.#volumes.stamps.get(volume);
    if (!this.#volumes.has(volume) || (stamp && isStale(stamp))) return false;
    return (await readProvenance(this.#volumes.directoryOf(volume))).transfers.at(-1) === id;
  }

  /** `incoming` is the provenance of the copy that would replace the volume. */
  async #contentOf(
    volume: string,
    incoming: readonly string[],
    signal: AbortSignal,
  ): Promise<TargetContent> {
    if (!this.#volumes.has(volume)) return 'empty';
    const { mountpoint: dir } = this.#volumes.inspectPlain(volume);
    const { files, fingerprint } = await runOperation('summarize', { dir }, { signal });
    const { sent } = await readProvenance(dirname(dir));
    if (files === 0) return 'empty';
    const isAncestor = sent?.fingerprint === fingerprint && incoming.includes(sent.transfer);
    return isAncestor ? 'unchanged-ancestor' : 'other';
  }
}

function successorOf(
  { mayShrink }: TransferRef,
  stamp: VolumeStamp | undefined,
  size: TreeSize,
): StandbySuccessor {
  const { id = '', generation = 0, lineage } = stamp ?? {};
  return { dataId: id, generation, mayShrink, lineage: lineage && withMeasured(lineage, size) };
}
