import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import type { Clock } from '../../../../common/async/clock.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import { keptName } from '../../../../common/data/backups/kept-name.ts';
import { NAME_LABEL, ORIGIN_LABEL } from '../../../../common/stacks/migration-record.ts';
import { VolumeStamp_State as State } from '../../../../proto/gen/swarm/volumes.ts';
import { checkVolumeName } from '../../names.ts';
import type { VolumeInfo } from '../../volume/types.ts';
import type { Volumes } from '../../volume/volumes.ts';
import { hasFiles, install } from '../install.ts';
import { readProvenance, writeProvenance } from './provenance.ts';
import { dataPath } from './staged-index.ts';
import { type Staging, transferKey } from './staging.ts';
import { type OperationIo, runOperation } from './transfer-process.ts';

export interface RestoreRef {
  readonly id: string;
  readonly volume: string;
  /** Allows replacing a volume that has files. */
  readonly force: boolean;
  /** Of the name: empty for the admins, and undefined if it is free. */
  readonly owner?: string | undefined;
}

/** Tar backups of this node's volumes. A restore is staged first, so a bad archive changes nothing. */
export class VolumeBackups {
  readonly #volumes: Volumes;
  readonly #staging: Staging;
  readonly #clock: Clock;

  constructor(components: {
    readonly volumes: Volumes;
    readonly staging: Staging;
    readonly clock: Clock;
  }) {
    this.#clock = components.clock;
    this.#volumes = components.volumes;
    this.#staging = components.staging;
  }

  /** Throws unless the volume can be backed up. */
  check(volume: string): void {
    this.#volumes.inspectPlain(volume);
  }

  isInUse(volume: string): boolean {
    return this.#volumes.isMounted(volume);
  }

  /** With `isStopped`, fails if a container runs with the volume, and keeps others from starting. */
  async backUp(volume: string, isStopped: boolean, io: OperationIo, owner?: string): Promise<void> {
    const { labels: own, mountpoint: dir } = this.#volumes.inspectPlain(volume);
    // An import compares the label with the owner of its name. Only the managers know of a handover.
    const { [STACK_LABEL]: labelled, ...others } = own;
    const stack = owner ?? (this.#volumes.stampOf(volume)?.origin?.stack || labelled);
    const labels = stack ? { ...own, [STACK_LABEL]: stack } : others;
    const pack = () => runOperation('pack', { dir, labels }, io);
    // The count shows that a copy may exist elsewhere. A full disk must not prevent the export.
    if (this.#volumes.stampOf(volume)?.state === State.ACTIVE)
      await this.#volumes.stamps
        .countSnapshot(volume, undefined, this.#clock.now())
        .catch(() => undefined);
    await (isStopped ? this.#volumes.whileUnused(volume, pack) : pack());
  }

  /** Stages the archive in `io.input`. With `willStop`, the volume may still be in use. */
  async unpack(ref: RestoreRef, willStop: boolean, io: OperationIo): Promise<void> {
    checkVolumeName(ref.volume);
    if (!willStop) this.#volumes.checkUnused(ref.volume);
    const replaced = await this.#checkReplaceable(ref);
    const key = transferKey(ref.id);
    await this.#staging.exclusive(key, io.signal, async (signal) => {
      const staging = this.#staging.pathOf(key);
      try {
        await this.#staging.create(key);
        const args = { dir: dataPath(staging), replaced };
        const input = io.input && this.#staging.disk.receiving(io.input);
        const labels = await runOperation('unpack', args, { ...io, input, signal });
        await writeProvenance(staging, { labels, transfers: [ref.id] });
      } catch (error) {
        await this.#staging.discard(key);
        throw error;
      }
    });
  }

  /** Replaces or creates the volume. An existing one keeps its labels. Returns the volume with its old files, if it had any. */
  async replace(ref: RestoreRef, signal: AbortSignal): Promise<string> {
    const keptAs = keptName(ref.volume, ref.id);
    const { id, volume } = ref;
    const volumes = this.#volumes;
    const key = transferKey(id);
    await this.#staging.exclusive(key, signal, async () => {
      const staging = this.#staging.pathOf(key);
      const staged = await readProvenance(staging);
      if (staged.transfers.at(-1) !== id) {
        throw new SwarmError(
          'SWM_FAILED_PRECONDITION',
          `no archive is staged for volume ${volume}`,
        );
      }
      await volumes.whileUnused(volume, async () => {
        await this.#checkReplaceable(ref);
        const labels = volumes.has(volume)
          ? volumes.inspect(volume).labels
          : importedLabels(ref, staged.labels);
        await install(volumes, [
          {
            name: volume,
            dir: staging,
            labels,
            keptAs,
            source: { kind: 'backup', isArchive: true },
            stack: ref.owner,
          },
        ]);
      });
      await this.#staging.discard(key);
    });
    return (await hasFiles(volumes, keptAs)) ? keptAs : '';
  }

  /** Removes a staged archive. */
  abandon({ id }: RestoreRef, signal: AbortSignal): Promise<void> {
    const key = transferKey(id);
    return this.#staging.exclusive(key, signal, () => this.#staging.discard(key));
  }

  /** Returns the volume's directory, if it exists. */
  async #checkReplaceable({ force, volume }: RestoreRef): Promise<string | undefined> {
    if (!(await this.#volumes.stamps.verify(volume))) return undefined;
    const { mountpoint } = this.#volumes.inspectPlain(volume);
    if (force || !(await hasFiles(this.#volumes, volume))) return mountpoint;
    throw new SwarmError('SWM_CONFLICT', `volume ${volume} is not empty`, {
      hint: 'Use --force to replace its files, which are kept as another volume.',
    });
  }
}

/** A new volume is the admins', unless its name is already the exporting stack's, or a migration creates it. */
function importedLabels(
  { volume, owner }: RestoreRef,
  labels: VolumeInfo['labels'],
): VolumeInfo['labels'] {
  const { [STACK_LABEL]: stack, ...others } = labels;
  const isMigrated = ORIGIN_LABEL in labels && (labels[NAME_LABEL] ?? volume) === volume;
  return isMigrated || stack === owner ? labels : others;
}
