import type { Node, VolumeClaim } from '../../../../proto/gen/swarm/objects.ts';
import { type Key, keysFor } from '../../../controller/controller.ts';
import { serviceVolumes } from '../../../model/volumes/local-volumes.ts';
import { stackOf } from '../../../store/index-keys.ts';
import type { ReadTx, StoreChange } from '../../../store/types.ts';
import { isIdle } from '../../findings/data/idle-data.ts';

/** The idle services whose data a change concerns. No task of theirs changes with it. */
export function idleDataKeysOf(change: StoreChange, tx: ReadTx): Key[] {
  const claims = claimsOf(change, tx);
  const volumes = new Set(claims.map(({ volume }) => volume));
  const slots = claims.flatMap(({ owners, stamp }) => [...owners, ...(stamp?.users ?? [])]);
  const users = [...new Set(slots.map(({ service }) => service))].flatMap((name) =>
    tx.find('service', { name }),
  );
  // A job that has not run yet is in no record.
  const stacks = new Set(users.flatMap((service) => stackOf('service', service) ?? []));
  const others = [...stacks]
    .flatMap((stack) => tx.find('service', { stack }))
    .filter((service) => serviceVolumes(service).some(({ name }) => volumes.has(name)));
  return keysFor(
    'service',
    [...new Set([...users, ...others])].filter((service) => isIdle(tx, service)),
  );
}

function claimsOf(change: StoreChange, tx: ReadTx): readonly VolumeClaim[] {
  if (change.kind === 'claim') return [change.object];
  if (change.kind === 'protection') return tx.find('claim', { volume: change.object.id });
  if (change.kind === 'hold') return tx.find('claim', { volume: change.object.volume });
  if (change.kind !== 'node') return [];
  const isSame = change.type === 'update' && isEquallyAvailable(change.old, change.object);
  return isSame ? [] : tx.find('claim', { nodeId: change.object.id });
}

function isEquallyAvailable(a: Node, b: Node): boolean {
  return (
    a.status?.state === b.status?.state &&
    a.spec?.availability === b.spec?.availability &&
    a.volumesUnreported === b.volumesUnreported
  );
}
