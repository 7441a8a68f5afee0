import { conflict, errorMessage } from '../../../common/base/errors.ts';
import type { KeptCopyPort } from '../../../common/data/kept-copies.ts';
import type { BackupRun, RunVolume } from '../../../proto/gen/swarm/backups.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import {
  type Attempt,
  type Controller,
  type ControllerComponents,
  type Key,
  keysFor,
} from '../../controller/controller.ts';
import { claimId } from '../../model/volumes/claims.ts';
import type { ReadTx, StoreChange, WriteTx } from '../../store/types.ts';
import type { KeptContext } from './context.ts';
import { originalsFor, unannouncedCopies } from './duplicates.ts';
import { removeIfDuplicate } from './remove-duplicate.ts';

export interface DuplicateRemoverComponents extends ControllerComponents {
  readonly keptCopies?: KeptCopyPort | undefined;
}

/** Removes the duplicates among kept copies whose names no user has been given. Its keys are volumes and restores. */
export class DuplicateRemover implements Controller {
  readonly name = 'kept-duplicates';
  readonly backoff = { initialMs: 5_000, maxMs: 3_600_000 };
  readonly #components: DuplicateRemoverComponents;
  /** The originals from which a copy has been found to differ. */
  readonly #compared = new WeakMap<VolumeClaim, readonly string[]>();

  constructor(components: DuplicateRemoverComponents) {
    this.#components = components;
  }

  initialKeys(tx: ReadTx): Key[] {
    const runs = [...tx.all('backupRun')].filter(isComparing);
    return [...keysFor('backupRun', runs), ...volumeKeys(tx.find('claim', { isSetAside: true }))];
  }

  keysOf(change: StoreChange, tx: ReadTx): Key[] {
    const { kind, object } = change;
    if (kind === 'backupRun') return isComparing(object) ? keysFor(kind, [object]) : [];
    if (kind === 'claim') return volumeKeys([object]);
    return kind === 'node' ? volumeKeys(tx.find('claim', { isSetAside: true })) : [];
  }

  reconcile({ kind, id }: Key, { signal }: Attempt): Promise<void> {
    const { store, clock, keptCopies } = this.#components;
    // Unlike a view, an update fails on a former leader.
    const context: KeptContext = { clock, keptCopies, signal, read: (view) => store.update(view) };
    return kind === 'backupRun'
      ? this.#settleRestore(context, id)
      : this.#settleVolume(context, id);
  }

  /** A copy that is in use is retried, and does not hold up the others. */
  async #settleVolume(context: KeptContext, volume: string): Promise<void> {
    const { store, keptCopies } = this.#components;
    if (!keptCopies) return;
    const errors: unknown[] = [];
    for (const { claim } of store.view((tx) => unannouncedCopies(tx, volume)))
      await this.#settleCopy(context, claim).catch((error) => errors.push(error));
    if (errors.length > 0) throw errors[0];
  }

  async #settleCopy(context: KeptContext, claim: VolumeClaim): Promise<void> {
    const { store, logger } = this.#components;
    const ids = store.view((tx) => originalsFor(tx, claim.id)).map(({ id }) => id);
    if (ids.every((id) => this.#compared.get(claim)?.includes(id))) return;
    const original = await removeIfDuplicate(context, claim.id);
    this.#compared.set(claim, ids);
    if (original)
      logger.info({ copy: claim.id, original: original.claim.id }, 'removed a duplicate kept copy');
  }

  /** Makes one attempt, because the restore's command waits for the name. */
  async #settleRestore(context: KeptContext, runId: string): Promise<void> {
    const { store, logger } = this.#components;
    const { volumes = [], nodeId = '' } = store.view((tx) => tx.get('backupRun', runId)) ?? {};
    for (const volume of volumes.filter((one) => one.isComparing)) {
      const announce = (keptAs: string) =>
        store.update((tx) => announceKept(tx, runId, { ...volume, keptAs }));
      await removeIfDuplicate(context, claimId(nodeId, volume.keptAs), async ({ name }) => {
        if (!(await announce(name))) throw conflict(`restore ${runId} has named its kept copy`);
      }).catch((error) => {
        context.signal?.throwIfAborted();
        logger.warn(
          { volume: volume.keptAs, err: errorMessage(error) },
          'failed to compare a kept copy',
        );
      });
      await announce(volume.keptAs);
    }
  }
}

/** Returns false if the run has named that volume's copy already. */
function announceKept(tx: WriteTx, runId: string, volume: RunVolume): boolean {
  const run = tx.get('backupRun', runId);
  const index = run?.volumes.findIndex((one) => one.name === volume.name && one.isComparing) ?? -1;
  if (!run || index < 0) return false;
  tx.update('backupRun', {
    ...run,
    volumes: run.volumes.with(index, { ...volume, isComparing: undefined }),
  });
  return true;
}

function isComparing({ volumes }: BackupRun): boolean {
  return volumes.some((volume) => volume.isComparing);
}

function volumeKeys(claims: readonly VolumeClaim[]): Key[] {
  return keysFor('protection', new Set(claims.flatMap(({ stamp }) => stamp?.kept?.volume ?? [])));
}
