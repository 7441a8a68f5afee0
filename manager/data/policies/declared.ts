// Decides the `declared` policies of a volume's record.

import { hasHooks } from '../../../common/data/backups/policy.ts';
import { type ProtectionSpec, VolumeProtection } from '../../../proto/gen/swarm/protection.ts';
import { Stack_State as StackState } from '../../../proto/gen/swarm/stacks.ts';
import { type SlotUse, usesOf } from '../../model/volumes/claims.ts';
import {
  type Declaration,
  slotDeclarations,
} from '../../model/volumes/copies/declared-policies.ts';
import { globalUsers } from '../../model/volumes/copies/per-node.ts';
import { nonEmptyPolicies } from '../../model/volumes/copies/protection.ts';
import { homeCopies, membersOf } from '../../model/volumes/copies/snapshot-group.ts';
import { runningPromotion } from '../../model/volumes/copies/standby.ts';
import { restoreOf } from '../../model/volumes/restores.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { ReadTx } from '../../store/types.ts';

/** By volume. It also has the declarations of slots that own no copy yet. */
export type DeclarationIndex = ReadonlyMap<string, readonly Declaration[]>;

const UNDER_WAY = [StackState.DEPLOYING, StackState.ROLLING_BACK, StackState.REMOVING];

export function volumeUses(tx: ReadTx, volume: string): SlotUse[] {
  return tx.find('claim', { volume }).flatMap((claim) => usesOf(tx, claim));
}

/** Newest spec first: services disagree while a deploy writes one after another. */
export function declarationsFor(
  tx: ReadTx,
  volumes: readonly string[],
  index?: DeclarationIndex,
): Declaration[] {
  const version = ({ service }: Declaration) => service.meta?.specVersion?.index ?? 0;
  return volumes
    .flatMap((name) => [
      ...(index?.get(name) ?? []),
      ...[
        ...volumeUses(tx, name).flatMap(({ service, owner }) =>
          slotDeclarations(service, owner.slot),
        ),
        ...globalUsers(tx, name).flatMap((service) => slotDeclarations(service, 1)),
      ].filter(({ volume }) => volume === name),
    ])
    .sort((a, b) => version(b) - version(a) || (a.service.id < b.service.id ? -1 : 1));
}

/** The record as it should be; undefined if there should be none. */
export function wantedRecord(
  tx: ReadTx,
  volume: string,
  index?: DeclarationIndex,
): VolumeProtection | undefined {
  const stored = tx.get('protection', volume) ?? VolumeProtection.fromPartial({ id: volume });
  const current = groupPolicies(tx, volume, index);
  const kept = keepsPolicies(tx, stored, index) ? stored.declared : undefined;
  const { maxPauseMs = 0, mayShrink } = kept?.snapshot ?? {};
  const declared = nonEmptyPolicies({
    standby: current.standby ?? kept?.standby,
    backup: current.backup ?? kept?.backup,
    // Hooks end with their declaration: their service may be gone.
    snapshot:
      current.snapshot ??
      (maxPauseMs || mayShrink
        ? { maxPauseMs, mayShrink, before: [], after: [], service: '', commandTimeoutMs: 0 }
        : undefined),
  });
  const hasHistory = stored.backups && tx.find('claim', { volume }).length > 0;
  return declared || stored.assigned || stored.standby || hasHistory
    ? { ...stored, declared }
    : undefined;
}

/** A standby or backup policy covers the group. Snapshot options stay with their volume. */
function groupPolicies(
  tx: ReadTx,
  volume: string,
  index: DeclarationIndex | undefined,
): ProtectionSpec {
  const members = membersOf(tx, volume);
  const declarations = declarationsFor(tx, members, index);
  const declared = declarations.map(({ policies }) => policies);
  const assigned = members
    .filter((name) => name !== volume)
    .flatMap((name) => tx.get('protection', name)?.assigned ?? []);
  const shortest = (specs: readonly ProtectionSpec[]) =>
    specs.flatMap(({ standby }) => standby ?? []).sort((a, b) => a.everyMs - b.everyMs)[0];
  const snapshots = declarations
    .filter((one) => one.volume === volume)
    .flatMap(({ policies }) => policies.snapshot ?? []);
  const snapshot = snapshots.find(hasHooks) ?? snapshots[0];
  const maxPauseMs = snapshots.find((one) => one.maxPauseMs)?.maxPauseMs ?? 0;
  return {
    standby: shortest(assigned) ?? shortest(declared),
    backup: [...assigned, ...declared].find(({ backup }) => backup)?.backup,
    snapshot: snapshot && {
      ...snapshot,
      maxPauseMs,
      mayShrink: snapshots.find((one) => one.mayShrink)?.mayShrink,
    },
  };
}

/**
 * The end of a policy discards the standby copy, so it must be deliberate. Removing a service is
 * not, and neither is a deploy that may still declare the policy elsewhere, or be rolled back.
 */
function keepsPolicies(
  tx: ReadTx,
  protection: VolumeProtection,
  index: DeclarationIndex | undefined,
): boolean {
  const { id, standby, backups } = protection;
  // The new node reports the volumes one by one, which splits their group meanwhile.
  if (runningPromotion(protection) || restoreOf(tx, id)) return true;
  const copies = homeCopies(tx, id);
  const owners = copies.flatMap((claim) => claim.owners);
  const services = owners.flatMap(({ service }) => tx.find('service', { name: service }));
  const global = globalUsers(tx, id);
  const stacks = [...services, ...global].flatMap((service) =>
    tx.find('stack', { name: stackOf('service', service) ?? '' }),
  );
  if (stacks.some(({ state }) => UNDER_WAY.includes(state))) return true;
  if (index?.has(id) || volumeUses(tx, id).length + global.length > 0) return false;
  if (!copies.some(({ stamp }) => stamp)) return Boolean(standby?.copy ?? backups?.lastSuccessAt);
  return owners.length === 0 || services.length < owners.length;
}
