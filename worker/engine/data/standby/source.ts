import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { onAbort, unlessAborted } from '../../../../common/async/abort.ts';
import { readJsonLines } from '../../../../common/async/json-lines.ts';
import type {
  JobOptions,
  SnapshotRequest,
  SnapshotResult,
} from '../../../../common/data/backups/snapshot.ts';
import type { VolumeSnapshots } from '../snapshot/snapshots.ts';
import { interrupted } from '../transfer/frames.ts';
import { dataPath, type IndexRow, indexPath } from '../transfer/staged-index.ts';
import type { RunOperation } from '../transfer/transfer-process.ts';
import type { Streaming } from '../transfer/transfers.ts';
import type { OfferedVolume } from './catalog.ts';
import type { PassRef } from './target.ts';

export interface SnapshotOffer extends SnapshotResult {
  readonly volumes: readonly OfferedVolume[];
}

export type Snapshots = Pick<VolumeSnapshots, 'use' | 'discard'>;

interface Held {
  readonly dirOf: (volume: string) => string;
  readonly released: AbortController;
  readonly passes: Promise<unknown>[];
}

/** Sends snapshots of this node's volumes to their standby copies. */
export class StandbySource {
  readonly #snapshots: Snapshots;
  readonly #run: RunOperation;
  /** By snapshot ID. */
  readonly #held = new Map<string, Held>();

  constructor(components: { readonly snapshots: Snapshots; readonly run: RunOperation }) {
    this.#run = components.run;
    this.#snapshots = components.snapshots;
  }

  /** Takes a snapshot, which `send` can read until `action` ends. */
  hold(
    request: SnapshotRequest,
    options: JobOptions,
    action: (offer: SnapshotOffer) => Promise<void>,
  ): Promise<void> {
    return this.#snapshots.use(request, 'standby', options, async (result, dirOf, signal) => {
      const volumes: OfferedVolume[] = [];
      for (const volume of result.volumes) {
        volumes.push({ ...volume, fingerprint: await fingerprintOf(dirOf(volume.name)) });
      }
      const held: Held = { dirOf, released: new AbortController(), passes: [] };
      this.#held.set(request.id, held);
      try {
        await unlessAborted(action({ ...result, volumes }), signal);
      } finally {
        this.#held.delete(request.id);
        held.released.abort(interrupted());
        // The next snapshot changes the files that they read.
        await Promise.allSettled(held.passes);
      }
    });
  }

  async send({ id, volume }: PassRef, io: Streaming): Promise<void> {
    const held = this.#held.get(id);
    if (!held) throw interrupted();
    const { dirOf, passes, released } = held;
    const snapshotDir = dirOf(volume);
    const origin = { labels: {}, transfers: [] };
    // Not final: metadata that the target cannot store must not make a committed journal fail.
    const args = {
      dir: dataPath(snapshotDir),
      snapshotDir,
      origin,
      isFinal: false,
      hasProbes: true,
    };
    const forget = onAbort(io.signal, () => released.abort(io.signal.reason));
    const pass = this.#run('send', args, { ...io, signal: released.signal });
    passes.push(pass);
    await pass.finally(forget);
  }

  discard(volumes: readonly string[]): Promise<void> {
    return this.#snapshots.discard(volumes);
  }
}

async function fingerprintOf(snapshotDir: string): Promise<string> {
  const hash = createHash('sha256');
  const lines = readJsonLines<Partial<IndexRow>>(createReadStream(indexPath(snapshotDir)));
  for await (const { path, stamp } of lines) {
    if (stamp === '') return '';
    // The first line is no row.
    if (stamp) hash.update(`${path}\0${stamp}\0`);
  }
  return hash.digest('base64url');
}
