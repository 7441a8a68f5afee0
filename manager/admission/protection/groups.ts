// The rules for all declarations of a snapshot group.

import { forbidden, invalid } from '../../../common/base/errors.ts';
import { hasHooks } from '../../../common/data/backups/policy.ts';
import { belongsTo } from '../../../common/data/volume-origin.ts';
import { VOLUME_POLICY_LABEL } from '../../../common/data/volume-policy.ts';
import { BACKUP_LIMITS } from '../../../common/limits/backups.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { owningStack } from '../../model/owners.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { indexMounts, templatesOver } from '../../model/volumes/access.ts';
import type { Declaration } from '../../model/volumes/copies/declared-policies.ts';
import { volumeOwnership } from '../../model/volumes/ownership.ts';
import type { ReadTx } from '../../store/types.ts';
import { amountOver, type Violations, violation } from '../violations.ts';
import { plannedGroups } from './planned-groups.ts';

/** Compares the declarations of the services for which `counts` is true. */
export function* conflictViolations(
  tx: ReadTx,
  service: Service,
  counts: (other: Service) => boolean = () => true,
): Violations {
  for (const { volumes, declarations } of plannedGroups(tx, service)) {
    yield* amountOver(BACKUP_LIMITS.groupVolumes, 'Mounts', volumes.length);
    const seen = new Map<string, readonly [Declaration, string]>();
    for (const declaration of declarations.filter((one) => counts(one.service))) {
      for (const [subject, setting] of Object.entries(exclusiveSettings(declaration))) {
        if (!setting) continue;
        const text = JSON.stringify(setting);
        const [first, firstText] = seen.get(subject) ?? [declaration, text];
        seen.set(subject, [first, firstText]);
        if (text === firstText) continue;
        const places = [first, declaration].map(
          (one) => `${one.volume} in service ${nameOf(one.service.spec)}`,
        );
        yield violation(
          invalid(
            `conflicting ${subject}: see the mounts of ${places.sort().join(' and of ')}`,
            'Keep one declaration, or make them equal.',
          ),
        );
      }
    }
  }
}

/** A policy pauses the group's writers and prunes its backups, so a share or grant is not enough. */
export function* foreignVolumeViolations(
  tx: ReadTx,
  service: Service,
  stacks: readonly string[],
): Violations {
  const index = indexMounts(tx);
  for (const { volumes, declarations } of plannedGroups(tx, service)) {
    const own = declarations.filter(
      (one) =>
        one.service === service || stacks.includes(owningStack('service', one.service) ?? ''),
    );
    for (const name of own.length > 0 ? volumes : []) {
      // A name without an owner is new, and the deployers' policy has checked its prefix.
      const owner =
        volumeOwnership(tx, name, index) ??
        templatesOver(tx, name).sort((a, b) => b.id.length - a.id.length)[0];
      if (!owner || stacks.includes(owner.stack ?? '')) continue;
      for (const { volume, policies } of own) {
        const cause = `only an admin can set a policy for volume ${name}, which ${belongsTo(owner.stack ?? '')}`;
        const error =
          volume === name
            ? forbidden(cause)
            : forbidden(
                `${cause}, and is snapshotted together with ${volume}`,
                `To leave it out, mount it with the label ${VOLUME_POLICY_LABEL}=prefer.`,
              );
        yield violation(error, policies);
      }
    }
  }
}

/** By the subject of a conflict. The volumes of a group may differ in their interval: the shortest applies. */
function exclusiveSettings({
  volume,
  policies: { standby, backup, snapshot },
}: Declaration): Record<string, unknown> {
  return {
    'backup policies for volumes that are snapshotted together': backup,
    [`standby intervals for volume ${volume}`]: standby,
    [`maximum pauses for volume ${volume}`]: snapshot?.maxPauseMs,
    [`may-shrink settings for volume ${volume}`]: snapshot?.mayShrink?.toString(),
    [`snapshot hooks for volume ${volume}`]: hasHooks(snapshot) && {
      ...snapshot,
      mayShrink: undefined,
    },
  };
}
