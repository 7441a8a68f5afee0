// The copies of a lost cluster that held data, and the services that used them.

import { isDigest } from '../../../common/docker/build/context-manifest.ts';
import type { Service, VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { isGlobal } from '../../model/specs/modes.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { usesOf } from '../../model/volumes/claims.ts';
import { mountsOnNode } from '../../model/volumes/copies/per-node.ts';
import { isPlain } from '../../model/volumes/copies/snapshot-group.ts';
import { copyState, wasReleased } from '../../model/volumes/copy-state.ts';
import { volumeNames } from '../../model/volumes/holds.ts';
import { dataMounts, dataName, firstTask } from '../../model/volumes/local-volumes.ts';
import { isAwaited } from '../../model/volumes/lost-data.ts';
import type { ReadTx } from '../../store/types.ts';
import { ownedClaims } from './lost-claims.ts';

export interface FormerCopy {
  readonly claim: VolumeClaim;
  /** `slot` if a slot owns it, and `node` if a global service has it on its node. */
  readonly kind: 'slot' | 'node' | 'unowned';
  readonly services: readonly string[];
}

export function formerCopies(tx: ReadTx): FormerCopy[] {
  const owned = new Map(ownedClaims(tx).map((claim) => [claim.id, claim]));
  const ownedNames = new Set(Array.from(owned.values(), ({ volume }) => volume));
  const global = [...tx.all('service')].filter(isGlobal);
  const mounters = mountersByName(tx);
  return [...tx.all('claim')].flatMap((stored): FormerCopy[] => {
    const claim = owned.get(stored.id) ?? stored;
    const { volume, stamp, nodeId } = claim;
    if (claim.owners.length > 0) {
      const services = [...new Set(usesOf(tx, claim).map(({ owner }) => owner.service))];
      return [{ claim, kind: 'slot', services }];
    }
    if (isAwaited(claim)) return [{ claim, kind: 'node', services: claim.awaitedBy }];
    // Kept and anonymous volumes are left over by design.
    if (wasReleased(tx, claim) || copyState(claim) === 'stale' || stamp?.kept || isDigest(volume))
      return [];
    const node = tx.get('node', nodeId);
    const users = global.filter((service) => node && mountsOnNode(service, volume, node));
    if (users.length > 0 && isPlain(claim) && stamp && !ownedNames.has(volume))
      return [{ claim, kind: 'node', services: users.map(({ spec }) => nameOf(spec)) }];
    // A slot has left this copy for another, which is its data now.
    if (claim.formerOwners.length > 0 && ownedNames.has(volume)) return [];
    return [{ claim, kind: 'unowned', services: [...(mounters.get(volume) ?? [])] }];
  });
}

/** The services that mount each volume or bind source. Only tasks have the names that depend on a node. */
export function mountersByName(tx: ReadTx): Map<string, Set<string>> {
  const mounters = new Map<string, Set<string>>();
  const add = (name: string | undefined, { spec }: Service) =>
    name && mounters.set(name, (mounters.get(name) ?? new Set<string>()).add(nameOf(spec)));
  for (const service of tx.all('service')) {
    const mounts = dataMounts(service.spec?.task);
    for (const mount of mounts) add(dataName(mount, firstTask(service)), service);
    if (!mounts.some(({ source }) => source.includes('{{'))) continue;
    for (const task of tx.find('task', { serviceId: service.id }))
      for (const name of volumeNames(tx, task)) add(name, service);
  }
  return mounters;
}
