// The services that keep `volume rm` from removing one node's copy of a volume.

import { isSlotVolumeName } from '../../../../common/data/names.ts';
import { CLUSTER_LIMITS } from '../../../../common/limits/cluster.ts';
import { type Service, VolumeClaim } from '../../../../proto/gen/swarm/objects.ts';
import { isGlobal, replicasOf } from '../../../model/specs/modes.ts';
import { nameOf, withContainer } from '../../../model/specs/specs.ts';
import { contentOf } from '../../../model/specs/stack-content.ts';
import { occupies } from '../../../model/tasks/tasks.ts';
import { claimId, ownedCopy } from '../../../model/volumes/claims.ts';
import { slotNumbers } from '../../../model/volumes/copies/declared-policies.ts';
import { copyState, wasReleased } from '../../../model/volumes/copy-state.ts';
import { volumeNames } from '../../../model/volumes/holds.ts';
import {
  expandSource,
  firstTask,
  ownerOf,
  serviceVolumes,
  slotVolumesOf,
} from '../../../model/volumes/local-volumes.ts';
import { mayRunAt } from '../../../model/volumes/locate-volume.ts';
import { mayOverlap, namedMounts } from '../../../model/volumes/named-mounts.ts';
import type { ReadTx } from '../../../store/types.ts';

/** Sorted names. A spec counts without any task, since its service may be stopped, asleep or scheduled. */
export function mountingServices(tx: ReadTx, nodeId: string, volume: string): string[] {
  const ofTasks = tx
    .find('task', { nodeId })
    .filter((task) => occupies(task) && volumeNames(tx, task).includes(volume))
    .flatMap(({ serviceId }) => tx.get('service', serviceId) ?? []);
  const id = claimId(nodeId, volume);
  const copy = tx.get('claim', id) ?? VolumeClaim.fromPartial({ id, nodeId, volume });
  const isGivenUp = copy.isMissing || copyState(copy) === 'stale' || wasReleased(tx, copy);
  const ofSpecs = isGivenUp ? [] : declaredServices(tx).filter((one) => needsCopy(tx, one, copy));
  return [...new Set([...ofTasks, ...ofSpecs].map(({ spec }) => nameOf(spec)))].sort();
}

/** Pre-start steps count as their service, with the mounts of the latest revision: a finished job's may be outdated. */
function declaredServices(tx: ReadTx): Service[] {
  const steps = [...tx.all('stack')]
    .flatMap(({ revisions }) => contentOf(tx, revisions.at(-1)).entries)
    .flatMap(({ service: entry }) => {
      const mounts = entry?.preStart.flatMap((step) => step.mounts) ?? [];
      const [service] = mounts.length > 0 ? tx.find('service', { name: nameOf(entry?.spec) }) : [];
      return service?.spec ? [{ ...service, spec: withContainer(service.spec, { mounts }) }] : [];
    });
  return [...tx.all('service'), ...steps].filter(({ stackStamp }) => !stackStamp?.preStartOf);
}

function needsCopy(tx: ReadTx, service: Service, copy: VolumeClaim): boolean {
  const { volume, nodeId } = copy;
  const mounts = namedMounts(service.spec).filter(({ key }) => mayOverlap(key, volume));
  if (mounts.length === 0 && !(isSlotVolumeName(volume) && serviceVolumes(service).length > 0))
    return false;
  const node = tx.get('node', nodeId) ?? { id: nodeId };
  return slotsOf(service, copy).some((slot) => {
    const task = { ...firstTask(service), slot, id: '', name: '' };
    const isMounted =
      mounts.some(({ mount }) => expandSource(mount.source, task, node) === volume) ||
      slotVolumesOf(service, task).some(({ name }) => name === volume);
    if (!isMounted) return false;
    const owned = ownedCopy(tx, volume, ownerOf(service, task));
    if (owned) return owned.id === copy.id;
    return mayRunAt(tx, task, copy) || tx.find('claim', { volume }).length <= 1;
  });
}

/** A scale-down gives up the higher slots, unless it stops the service or an autoscaler may undo it. */
function slotsOf(service: Service, { owners, stamp }: VolumeClaim): number[] {
  if (isGlobal(service)) return [0];
  const { spec } = service;
  const highest = (spec?.autoscale?.max ?? replicasOf(spec)) || Infinity;
  const former = [...owners, ...(stamp?.users ?? [])]
    .filter((user) => user.service === nameOf(spec) && user.slot <= highest)
    .map(({ slot }) => slot);
  return [...slotNumbers(service, CLUSTER_LIMITS.plannedSlots.max), ...former];
}
