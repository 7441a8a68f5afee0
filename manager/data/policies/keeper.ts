import type { Steps } from '../../../common/async/time-slices.ts';
import { BACKUP_LIMITS } from '../../../common/limits/backups.ts';
import { ProtectionSpec, type VolumeProtection } from '../../../proto/gen/swarm/protection.ts';
import {
  type Attempt,
  CLUSTER,
  type Controller,
  type ControllerComponents,
  type Key,
} from '../../controller/controller.ts';
import { supportsLevel } from '../../model/nodes/cluster-level.ts';
import { isSameMessage } from '../../model/same-message.ts';
import {
  type Declaration,
  declaresPolicies,
  slotDeclarations,
  slotNumbers,
} from '../../model/volumes/copies/declared-policies.ts';
import { perNodeVolumes } from '../../model/volumes/copies/per-node.ts';
import { PROTECTION_FEATURE_LEVEL, putProtection } from '../../model/volumes/copies/protection.ts';
import { membersOf } from '../../model/volumes/copies/snapshot-group.ts';
import { runningPromotion } from '../../model/volumes/copies/standby.ts';
import { serviceVolumes } from '../../model/volumes/local-volumes.ts';
import { isUnfinished, isUnfinishedRestore } from '../../model/volumes/restores.ts';
import type { ReadTx, StoreChange, WriteTx } from '../../store/types.ts';
import { type DeclarationIndex, wantedRecord } from './declared.ts';

/** Keeps a protection record for each member of a group that has a policy. */
export class ProtectionKeeper implements Controller {
  readonly name = 'volume-protection';
  readonly throttleMs = 200;
  readonly #components: ControllerComponents;

  constructor(components: ControllerComponents) {
    this.#components = components;
  }

  initialKeys(tx: ReadTx): Key[] {
    return tx.count('protection') > 0 || [...tx.all('service')].some(declaresPolicies)
      ? [CLUSTER]
      : [];
  }

  keysOf(change: StoreChange, tx: ReadTx): Key[] {
    return isRelevant(change, tx) ? [CLUSTER] : [];
  }

  async reconcile(_key: Key, { slices }: Attempt): Promise<void> {
    const { store } = this.#components;
    const view = store.view((tx) => tx);
    if (!supportsLevel(view, PROTECTION_FEATURE_LEVEL)) return;
    const index = await slices.run(indexDeclarations(view));
    const outdated = await slices.run(outdatedRecords(view, index));
    if (outdated.length > 0)
      await store.batch(outdated, (tx, name) => reconcileRecord(tx, name, index));
  }
}

export function reconcileRecord(tx: WriteTx, volume: string, index?: DeclarationIndex): void {
  const wanted = wantedRecord(tx, volume, index);
  if (isSame(wanted, tx.get('protection', volume))) return;
  if (wanted) putProtection(tx, wanted);
  else tx.remove('protection', volume);
}

function* indexDeclarations(tx: ReadTx): Steps<DeclarationIndex> {
  const index = new Map<string, Declaration[]>();
  for (const service of [...tx.all('service')].filter(declaresPolicies)) {
    for (const slot of slotNumbers(service, BACKUP_LIMITS.protectedVolumes.max)) {
      for (const declaration of slotDeclarations(service, slot)) {
        const known = index.get(declaration.volume) ?? [];
        known.push(declaration);
        index.set(declaration.volume, known);
      }
      yield;
    }
  }
  return index;
}

function* outdatedRecords(tx: ReadTx, index: DeclarationIndex): Steps<string[]> {
  const names = new Set([...index.keys(), ...Array.from(tx.all('protection'), ({ id }) => id)]);
  const outdated: string[] = [];
  for (const name of names) {
    for (const member of membersOf(tx, name)) names.add(member);
    if (!isSame(wantedRecord(tx, name, index), tx.get('protection', name))) outdated.push(name);
    yield;
  }
  return outdated;
}

function isSame(a: VolumeProtection | undefined, b: VolumeProtection | undefined): boolean {
  return a && b ? isSameMessage(ProtectionSpec, a.declared, b.declared) : a === b;
}

function isRelevant(change: StoreChange, tx: ReadTx): boolean {
  const isInUse = tx.count('protection') > 0;
  switch (change.kind) {
    case 'service': {
      const old = change.type === 'update' ? [change.old] : [];
      if (old[0]?.spec === change.object.spec) return false;
      return [change.object, ...old].some(
        (one) =>
          declaresPolicies(one) ||
          (isInUse && serviceVolumes(one).length + perNodeVolumes(one).length > 0),
      );
    }
    case 'claim':
      return (
        isInUse &&
        (change.object.owners.length > 0 ||
          tx.get('protection', change.object.volume) !== undefined)
      );
    case 'backupRun':
      return (
        change.type === 'update' && isUnfinishedRestore(change.old) && !isUnfinished(change.object)
      );
    case 'stack':
      return isInUse && (change.type !== 'update' || change.old.state !== change.object.state);
    case 'protection': {
      if (change.type !== 'update') return true;
      // The status changes with every snapshot, and matters only when it ends.
      const { old, object } = change;
      return (
        !isSame(old, object) ||
        !isSameMessage(ProtectionSpec, old.assigned, object.assigned) ||
        Boolean(runningPromotion(old) && !runningPromotion(object)) ||
        Boolean((old.standby && !object.standby) || (old.backups && !object.backups))
      );
    }
    default:
      return false;
  }
}
