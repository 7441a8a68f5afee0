// Which sleeping services a node may start without a leader. See docs/internals/entry-proxy.md#without-a-leader.

import { containersIn } from '../../../common/workloads/tasks/containers.ts';
import type { WakeReserve } from '../../../proto/gen/swarm/autoscale.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { Mount_MountType as MountType } from '../../../proto/gen/swarm/specs.ts';
import type { StoreChange } from '../../store/types.ts';
import { hasHostPorts } from '../specs/modes.ts';
import { serviceVolumes } from '../volumes/local-volumes.ts';
import { isSleeping } from './autoscale.ts';

/** Only a leader knows whether data has moved or has another writer, and whether a port or device is free. */
export function startsWithoutLeader(service: Service): boolean {
  const task = service.spec?.task;
  const mounts = containersIn(task).flatMap((container) => container.mounts);
  return (
    mounts.every(
      ({ type, readonly }) => type === MountType.TMPFS || (type === MountType.BIND && readonly),
    ) &&
    !serviceVolumes(service).some(({ isWritable }) => isWritable) &&
    !hasHostPorts(service) &&
    !task?.resources?.reservations?.generic.length
  );
}

/** Undefined unless the service sleeps. */
export function activeReserveOf(service: Service): WakeReserve | undefined {
  return isSleeping(service) ? service.autoscaleStatus?.reserve : undefined;
}

/** The nodes whose reserve of a service may have changed. */
export function reserveNodesOf(change: StoreChange): string[] {
  if (change.kind !== 'service') return [];
  const versions = change.type === 'update' ? [change.old, change.object] : [change.object];
  return versions.flatMap((service) => activeReserveOf(service)?.nodeId ?? []);
}
