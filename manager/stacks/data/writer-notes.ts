// What a plan says about the writers of a mount. Only for news, since every deploy prints its plan.

import { isRouted } from '../../../common/net/routed-ports.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { changesTasks } from '../../model/dirty.ts';
import { replicasOf } from '../../model/modes.ts';
import {
  type LocalVolume,
  serviceVolumes,
  stopFirstVolume,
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
  const isSingle = isRouted(spec?.endpoint) && (replicasOf(spec) ?? 0) <= 1;
  if (!isSingle || !changesTasks(stored?.spec, spec)) return undefined;
  if (stopFirstVolume(service)?.name !== volume.name) return undefined;
  return `it has one writer, so updates stop the old task first, and routed requests fail meanwhile. ${manyWritersRemedy(service, volume)}`;
}
