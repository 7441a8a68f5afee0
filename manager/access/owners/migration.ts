import { isSwarmError } from '../../../common/base/errors.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { levelOf } from '../../../common/cluster/feature-level.ts';
import {
  CLUSTER,
  type Controller,
  type ControllerComponents,
  type Key,
} from '../../controller/controller.ts';
import { supportsLevel } from '../../model/nodes/cluster-level.ts';
import {
  existingStacks,
  OWNED_KINDS,
  OWNERS_FEATURE_LEVEL,
  type OwnedKind,
} from '../../model/owners.ts';
import { mayLead } from '../../store/index-keys.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';
import { derivedOwner } from './derive.ts';

/**
 * Gives the objects of earlier releases an owner, once all managers are upgraded. Specs stay untouched,
 * so no task restarts, no event is published, and the versions that clients have read stay valid.
 */
export class OwnerMigration implements Controller {
  readonly name = 'owner-migration';
  readonly #components: ControllerComponents;

  constructor(components: ControllerComponents) {
    this.#components = components;
  }

  initialKeys(): Key[] {
    return [CLUSTER];
  }

  /** The cluster's level rises when a manager is upgraded, demoted or removed. */
  keysOf(change: StoreChange): Key[] {
    if (change.kind !== 'node') return [];
    const before = change.type === 'update' ? change.old : change.object;
    const isOlder = (levelOf(before.description) ?? OWNERS_FEATURE_LEVEL) < OWNERS_FEATURE_LEVEL;
    return isOlder && mayLead(before) ? [CLUSTER] : [];
  }

  async reconcile(): Promise<void> {
    const { store, logger } = this.#components;
    const pending = store.view((tx) =>
      supportsLevel(tx, OWNERS_FEATURE_LEVEL) ? [...withoutOwner(tx)] : [],
    );
    if (pending.length === 0) return;
    const stacks = groupBy([...store.view(existingStacks)], (name) => name.toLowerCase());
    const undecided = new Set<string>();
    await store.batch(pending, (tx, { kind, id }) => {
      const object = tx.get(kind, id);
      if (!object || object.owner) return;
      const owner = derivedOwner(tx, kind, object, stacks);
      try {
        tx.update(kind, { ...object, owner });
        if (owner.undecided) undecided.add(id);
      } catch (error) {
        // An object over the size limit cannot be written. Its label goes on deciding.
        if (!isSwarmError(error)) throw error;
        logger.warn({ kind, id, err: error }, 'cannot store the owner');
      }
    });
    logger.info({ objects: pending.length }, 'stored the owners of objects of an earlier release');
    if (undecided.size > 0) {
      const message = 'some owners are undecided: see "swarmctl owner ls --undecided"';
      logger.warn({ objects: undecided.size }, message);
    }
  }
}

function* withoutOwner(tx: ReadTx): Iterable<{ readonly kind: OwnedKind; readonly id: string }> {
  for (const kind of OWNED_KINDS)
    for (const { id, owner } of tx.all(kind)) if (!owner) yield { kind, id };
}
