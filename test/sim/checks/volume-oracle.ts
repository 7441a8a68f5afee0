import { ownerName, without } from '../../../manager/model/volumes/claims.ts';
import type { ReadTx, StoreChange } from '../../../manager/store/types.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import type { VolumeAccess } from '../cluster/sim-volumes.ts';
import { Violation } from '../world/world.ts';

/** What is known of a slot's data since a user last gave it up. */
interface SlotData {
  /** The tasks assigned since then. Earlier ones may still start, on any copy. */
  readonly tasks: Set<string>;
  /** The last of them that wrote to the volume. */
  lastWriter?: string | undefined;
}

/**
 * Compares claims with the disks: no slot owns two copies of a volume, and a pinned slot's task finds
 * the slot's last write, unless a user released or removed the volume.
 */
export class VolumeOracle {
  readonly #isPinned: (service: string) => boolean;
  /** By slot name. A simulated slot has one volume. */
  readonly #slots = new Map<string, SlotData>();
  /** The ids of the copies that users released or removed. */
  readonly #givenUp = new Set<string>();

  constructor(isPinned: (service: string) => boolean) {
    this.#isPinned = isPinned;
  }

  onCommit(tx: ReadTx, changes: readonly StoreChange[]): void {
    for (const change of changes) {
      if (change.kind !== 'claim') continue;
      assertOneCopy(tx, change.object.volume);
      if (change.type === 'remove') this.#noteLoss(tx, change.object);
      if (change.type === 'update') {
        const owners = without(change.old.owners, change.object.owners);
        this.#noteLoss(tx, { ...change.old, owners });
      }
    }
    for (const change of changes) {
      if (change.kind !== 'task' || change.type !== 'update') continue;
      const { id, serviceAnnotations, slot, status } = change.object;
      if (change.old.status?.state === TaskState.PENDING && status?.state === TaskState.ASSIGNED) {
        this.#slot(`${serviceAnnotations?.name}.${slot}`).tasks.add(id);
      }
    }
  }

  onStart(node: string, { volume, taskName, entry, found }: VolumeAccess): void {
    const [service = '', , taskId = ''] = taskName.split('.');
    const slot = this.#slot(slotOf(taskName));
    if (!this.#isPinned(service) || !slot.tasks.has(taskId)) return;
    if (slot.lastWriter !== undefined && !found.includes(slot.lastWriter)) {
      throw new Violation(
        `${taskName} starts on ${node}/${volume}, which lacks the data of ${slot.lastWriter}`,
      );
    }
    slot.lastWriter = entry;
  }

  /** A user asks to release a copy. It takes effect with the commit. */
  onRelease(claimId: string): void {
    this.#givenUp.add(claimId);
  }

  /** A user has removed a copy with these contents. */
  onRemoval(claimId: string, writers: readonly string[]): void {
    this.#givenUp.add(claimId);
    for (const writer of writers) this.#slots.delete(slotOf(writer));
  }

  /** The claim's owners have lost it. Unless they own another copy now, a user must have asked. */
  #noteLoss(tx: ReadTx, { id, owners, volume }: VolumeClaim): void {
    if (!this.#givenUp.has(id)) return;
    const remaining = tx.find('claim', { volume }).flatMap((claim) => claim.owners);
    for (const owner of without(owners, remaining)) this.#slots.delete(ownerName(owner));
  }

  #slot(name: string): SlotData {
    const slot = this.#slots.get(name) ?? { tasks: new Set() };
    this.#slots.set(name, slot);
    return slot;
  }
}

function assertOneCopy(tx: ReadTx, volume: string): void {
  const owners = tx.find('claim', { volume }).flatMap((claim) => claim.owners.map(ownerName));
  const twice = owners.find((owner, index) => owners.indexOf(owner) !== index);
  if (twice) throw new Violation(`${twice} owns two copies of volume ${volume}`);
}

function slotOf(taskName: string): string {
  return taskName.slice(0, taskName.lastIndexOf('.'));
}
