// What a plan says about the writers of a mount. Only for news, since every deploy prints its plan.

import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { changesTasks } from '../../model/services/dirty.ts';
import { hasClients, replicasOf } from '../../model/specs/modes.ts';
import {
  forbidsOverlap,
  type LocalVolume,
  serviceVolumes,
} from '../../model/volumes/local-volumes.ts';
import { manyWritersRemedy } from '../../model/volumes/many-writers.ts';

/** `stored` is the service before the deploy. */
export function writerNote(
  service: Service,
  stored: Service | undefined,
  volume: LocalVolume,
): string | undefined {
  if (volume.hasManyWriters) {
    const wasMany = (stored ? serviceVolumes(stored) : []).some(
      ({ name, hasManyWriters }) => name === volume.name && hasManyWriters,
    );
    return wasMany ? undefined : 'x-writers: many, so all tasks run on its node and may write it';
  }
  const { spec } = service;
  if (!hasClients(spec)) return undefined;
  const [replicas = 0, before = 0] = [replicasOf(spec), replicasOf(stored?.spec)];
  const remedy = manyWritersRemedy(service, volume);
  if (replicas > 1) {
    return volume.isPerNode && volume.isWritable && before <= 1
      ? `replicas on different nodes do not see each other's files. ${remedy}`
      : undefined;
  }
  return forbidsOverlap(volume) && changesTasks(stored?.spec, spec)
    ? `it has one writer, so updates stop the old task first, and requests fail meanwhile. ${remedy}`
    : undefined;
}
