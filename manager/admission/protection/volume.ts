// What a volume needs for a standby or backup policy.

import { failedPrecondition, type SwarmError } from '../../../common/base/errors.ts';
import { MANY_WRITERS, VOLUME_POLICY_LABEL } from '../../../common/data/volume-policy.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { Mount } from '../../../proto/gen/swarm/specs.ts';
import { isGlobal } from '../../model/specs/modes.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { declaredOrigin } from '../../model/volumes/access.ts';
import { homeCopies, isPlain } from '../../model/volumes/copies/snapshot-group.ts';
import { isOnNodeDisk, type LocalVolume } from '../../model/volumes/local-volumes.ts';
import type { ReadTx } from '../../store/types.ts';

export function requireTarget(tx: ReadTx, name: string): void {
  if (tx.find('backupTarget', { name }).some(({ spec }) => nameOf(spec) === name)) return;
  throw failedPrecondition(
    `backup target ${name} not found`,
    '"swarmctl backup target ls" lists the targets, and an admin adds one with "swarmctl backup target add".',
  );
}

export function isPlainVolume(tx: ReadTx, name: string, mount?: Mount): boolean {
  if (mount && (!isOnNodeDisk(mount) || declaredOrigin(mount).hasOptions)) return false;
  return homeCopies(tx, name).every(isPlain);
}

export function requirePlain(tx: ReadTx, name: string, mount?: Mount): void {
  if (isPlainVolume(tx, name, mount)) return;
  throw unprotectable(
    name,
    'it has a driver or driver options',
    'Use a plain local volume, or back up that storage directly.',
  );
}

/** An unpinned slot starts empty when its node fails, and the empty volume would then be copied. */
export function requirePinned(
  service: Service,
  name: string,
  volume: LocalVolume | undefined,
): void {
  const user = `service ${nameOf(service.spec)}`;
  const separate = `${user} would use a separate copy of it on each of its nodes`;
  if (isGlobal(service)) {
    throw failedPrecondition(
      `volume ${name} cannot have this policy: ${separate}`,
      "A global service's volume can have no standby copy. For a backup policy, it needs the same name on all nodes, and no service that is pinned to it.",
    );
  }
  if (volume?.isPerNode) {
    throw unprotectable(
      name,
      separate,
      `Run one replica, give each replica a volume with {{.Task.Slot}} in its name, or keep one copy with ${MANY_WRITERS}.`,
    );
  }
  if (volume?.policy === 'pin') return;
  throw unprotectable(
    name,
    `${user} is not pinned to it`,
    `Give it a name that depends on neither node nor task ID, and the label ${VOLUME_POLICY_LABEL}=pin.`,
  );
}

function unprotectable(name: string, reason: string, hint: string): SwarmError {
  return failedPrecondition(
    `volume ${name} can have no standby copy or backup policy: ${reason}`,
    hint,
  );
}
