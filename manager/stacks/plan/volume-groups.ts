// Tells each service of a revision about the others that it must share a node with, before they exist.

import type { Steps } from '../../../common/async/time-slices.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import { Service } from '../../../proto/gen/swarm/objects.ts';
import type { Mount } from '../../../proto/gen/swarm/specs.ts';
import type { StackEntry } from '../../../proto/gen/swarm/stacks.ts';
import type { VolumeGroup } from '../../../proto/gen/swarm/volumes.ts';
import { findByName, mergedSpec } from '../../admission/stack/specs.ts';
import { isGlobal } from '../../model/specs/modes.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { serviceOf } from '../../model/specs/stack-content.ts';
import {
  hasOneSlot,
  isOnNodeDisk,
  labelledPolicy,
  serviceVolumes,
  volumeMounts,
} from '../../model/volumes/local-volumes.ts';
import type { ReadTx } from '../../store/types.ts';
import { colocate, eligibleNodes, type Group, type Member } from '../data/colocation.ts';
import { writtenData } from '../data/writers.ts';
import type { PlanContext } from '../plan-context.ts';

interface PlannedMember extends Member {
  readonly service: Service;
}

export function* withVolumeGroups(
  { tx, hasVolumeRecords }: PlanContext,
  entries: readonly StackEntry[],
): Steps<StackEntry[]> {
  if (!hasVolumeRecords) return [...entries];
  const { groups } = yield* colocate(yield* membersOf(tx, entries));
  const byName = new Map<string, VolumeGroup>();
  for (const group of groups.filter(({ members }) => members.length > 1)) {
    const volumes = bounded(yield* anchorsOf(tx, group));
    const constraints = bounded(
      group.members.flatMap(({ service }) => service.spec?.task?.placement?.constraints ?? []),
    );
    for (const member of group.members) {
      const shared = member.volumes
        .map(({ name }) => name)
        .filter((name) => group.shared.has(name));
      byName.set(member.name, { volumes, shared, constraints });
    }
  }
  return entries.map((entry) => ({
    ...entry,
    volumeGroup: byName.get(nameOf(entry.service?.spec)),
  }));
}

function* membersOf(tx: ReadTx, entries: readonly StackEntry[]): Steps<PlannedMember[]> {
  const services: Service[] = [];
  for (const wanted of entries.map(serviceOf)) {
    if (!volumeMounts(wanted.spec?.task).some(isShareable)) continue;
    const current = findByName(tx, 'service', nameOf(wanted.spec));
    services.push({
      ...(current ?? Service.fromPartial({})),
      spec: mergedSpec(wanted, current?.spec),
    });
    yield;
  }
  const perNode = new Set(services.filter(isGlobal).flatMap(({ spec }) => writtenData(spec)));
  const members: PlannedMember[] = [];
  for (const service of services.filter((one) => !isGlobal(one))) {
    const volumes = volumeMounts(service.spec?.task)
      .filter((mount) => isShareable(mount) && !perNode.has(mount.source))
      .map(({ source, readonly }) => ({ name: source, isWritable: !readonly }));
    const eligible = eligibleNodes(tx, service.spec);
    members.push({ name: nameOf(service.spec), service, volumes, eligible, nodes: eligible });
    yield;
  }
  return members;
}

/** The data whose node decides the group's. That which exists comes first. */
function* anchorsOf(tx: ReadTx, { members, shared }: Group<PlannedMember>): Steps<string[]> {
  const pinned = new Set(shared);
  for (const { service } of members) {
    // A new service has no defaults yet, and a single replica is going to be pinned.
    const isNewSingle = service.id === '' && hasOneSlot(service);
    for (const { name, policy } of serviceVolumes(service))
      if (policy === 'pin' || isNewSingle) pinned.add(name);
    yield;
  }
  return [...[...pinned].filter((volume) => tx.find('claim', { volume }).length > 0), ...pinned];
}

function isShareable(mount: Mount): boolean {
  const isOneName = mount.source !== '' && !mount.source.includes('{{');
  return isOneName && isOnNodeDisk(mount) && (labelledPolicy(mount) ?? 'pin') === 'pin';
}

/** The first distinct items. Every member stores the list, so its size must not grow with the group. */
function bounded(items: readonly string[]): string[] {
  let bytes = 0;
  return [...new Set(items)].filter((item) => {
    bytes += Buffer.byteLength(item);
    return bytes <= CLUSTER_LIMITS.volumeGroupBytes.max;
  });
}
