import type { Clock } from '../../../../common/async/clock.ts';
import { conflict } from '../../../../common/base/errors.ts';
import type {
  CopyFacts,
  KeptCopyNode,
  KeptRef,
  KeptRemoval,
  KeptScan,
  TreeScan,
} from '../../../../common/data/kept-copies.ts';
import { keptCopyOf } from '../../../../common/data/kept-copies.ts';
import type { VolumeStamp } from '../../../../proto/gen/swarm/volumes.ts';
import type { VolumesApi } from '../../volume/types.ts';
import { checkKept } from './rules.ts';

const PIN_LEASE_MS = 60_000;
/** Shorter than the lease, which begins later: a delayed removal cannot outlast the original's pin. */
const SCAN_VALIDITY_MS = 50_000;

export interface KeptFiles {
  scan(name: string, withContent: boolean, signal?: AbortSignal): Promise<TreeScan>;
  /** When the volume's stamp was last written. */
  stampedAt(name: string): Promise<number>;
}

export interface KeptVolumesComponents {
  readonly clock: Clock;
  readonly files: KeptFiles;
  readonly volumes: Pick<VolumesApi, 'stamps' | 'inspect' | 'remove' | 'size' | 'users'> & {
    whilePinned<T>(name: string, action: () => Promise<T>): Promise<T>;
  };
}

/** This node's side of comparing and removing kept copies. */
export class KeptVolumes implements KeptCopyNode {
  readonly #components: KeptVolumesComponents;
  /** By stamp, so that an entry ends with its volume. */
  readonly #digests = new WeakMap<VolumeStamp, TreeScan>();
  readonly #unpins = new Map<string, () => void>();

  constructor(components: KeptVolumesComponents) {
    this.#components = components;
  }

  async measure(name: string): Promise<CopyFacts | null> {
    const { files, volumes } = this.#components;
    if (!volumes.stamps.get(name) || !(await volumes.stamps.verify(name))) return null;
    await volumes.stamps.checkFiles(name);
    const isReplaced = keptCopyOf(volumes.stamps.get(name));
    return {
      bytes: await volumes.size(name),
      sinceMs: isReplaced ? volumes.inspect(name).createdAt : await files.stampedAt(name),
      hasContainers: volumes.users(name).length > 0,
    };
  }

  async scan(ref: KeptRef, withContent: boolean, signal?: AbortSignal): Promise<KeptScan> {
    const { clock, files } = this.#components;
    const known = this.#digests.get(this.#requireUnused(ref));
    let scan = await files.scan(ref.name, withContent && !known, signal);
    if (known?.fingerprint === scan.fingerprint) scan = known;
    else if (withContent && known) scan = await files.scan(ref.name, true, signal);
    const stamp = this.#requireUnused(ref);
    if (scan.digest) this.#digests.set(stamp, scan);
    return { ...scan, scannedAtMs: clock.now() };
  }

  pin(ref: KeptRef, pinId: string, keptAtMs: number): Promise<KeptScan> {
    const { clock, volumes } = this.#components;
    return new Promise((resolve, reject) => {
      const hold = async (): Promise<void> => {
        const scan = await this.scan(ref, false);
        await volumes.stamps.noteKeptAt(ref.name, keptAtMs);
        if (scan.digest) this.#digests.set(this.#requireUnused(ref), scan);
        const released = new Promise<void>((unpin) => this.#unpins.set(pinId, unpin));
        const lease = clock.setTimer(PIN_LEASE_MS, () => void this.unpin(pinId));
        resolve(scan);
        await released;
        lease.cancel();
      };
      volumes.whilePinned(ref.name, hold).catch(reject);
    });
  }

  async unpin(pinId: string): Promise<void> {
    this.#unpins.get(pinId)?.();
    this.#unpins.delete(pinId);
  }

  async remove(ref: KeptRef, reason: KeptRemoval): Promise<void> {
    const { clock, volumes } = this.#components;
    const { name, stamp } = ref;
    if (reason.kind === 'confirmed')
      return volumes.remove(name, false, { kind: 'confirmed', stamp });
    // The digest is empty if any file has changed since it was computed.
    const { digest } = await volumes.whilePinned(name, () => this.scan(ref, false));
    await volumes.remove(name, false, {
      kind: 'duplicate',
      stamp,
      digest,
      originalDigest: reason.original.digest,
      isOriginalPinned: () => Math.abs(clock.now() - reason.own.scannedAtMs) < SCAN_VALIDITY_MS,
    });
  }

  #requireUnused(ref: KeptRef): VolumeStamp {
    const { volumes } = this.#components;
    const stamp = volumes.stamps.reported(ref.name);
    checkKept(ref, stamp);
    if (!stamp || volumes.users(ref.name).length > 0)
      throw conflict(`volume ${ref.name} is in use`);
    return stamp;
  }
}
