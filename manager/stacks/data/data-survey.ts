// Where the data of a stack's slots is, by the volume records. A plan compares two surveys: of the
// store, and of a draft with the rollout's writes.

import type { Steps } from '../../../common/async/time-slices.ts';
import { isBindName } from '../../../common/data/volume-stamp.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import type { Service, VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { preStartOf } from '../../admission/stack/pre-start.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { isSleeping } from '../../model/services/autoscale.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { accessOf } from '../../model/volumes/access.ts';
import { copyState } from '../../model/volumes/copy-state.ts';
import {
  dataMounts,
  dataName,
  firstTask,
  type SlotTask,
  serviceVolumes,
} from '../../model/volumes/local-volumes.ts';
import { type LocatedVolume, locateVolumes } from '../../model/volumes/locate-volume.ts';
import { claimName } from '../../model/volumes/resolve-claim.ts';
import { slotCount } from '../../store/encoding/footprint.ts';
import type { ReadTx } from '../../store/types.ts';

export interface Survey {
  readonly tx: ReadTx;
  /** Sorted by name, without the jobs of pre-start steps. */
  readonly services: readonly SurveyedService[];
}

export interface SurveyedService {
  readonly name: string;
  readonly service: Service;
  /** The first slot is listed even if the service is scaled to 0. */
  readonly slots: readonly SurveyedSlot[];
  readonly isScaledToZero: boolean;
}

export interface SurveyedSlot {
  readonly task: SlotTask;
  readonly volumes: readonly LocatedVolume[];
}

export function* surveyData(tx: ReadTx, stack: string): Steps<Survey> {
  const services: SurveyedService[] = [];
  for (const service of tx.find('service', { stack })) {
    if (preStartOf(service)) continue;
    const first = firstTask(service);
    const count = serviceVolumes(service).length > 0 ? (slotCount(service.spec) ?? 1) : 1;
    const slots: SurveyedSlot[] = [];
    do {
      const task = { ...first, slot: first.slot + slots.length };
      slots.push({ task, volumes: locateVolumes(tx, task) });
      yield;
    } while (slots.length < Math.min(count, CLUSTER_LIMITS.plannedSlots.max));
    const isScaledToZero = count === 0 && !isSleeping(service);
    services.push({ name: nameOf(service.spec), service, slots, isScaledToZero });
  }
  return { tx, services: services.sort((a, b) => (a.name < b.name ? -1 : 1)) };
}

/** The names of the data that the services mount, each with one of those services. */
export function* mountedData({ services }: Survey): Steps<Map<string, string>> {
  const mounted = new Map<string, string>();
  for (const { name: service, slots } of services) {
    for (const { task, volumes } of slots) {
      const names = dataMounts(task.spec).flatMap((mount) => dataName(mount, task) ?? []);
      for (const name of [...names, ...volumes.map(({ volume }) => volume.name)])
        mounted.set(name, service);
      yield;
    }
  }
  return mounted;
}

/** The local volumes that the stack owns and mounts, as `NODE/NAME`. */
export function* stackVolumes(tx: ReadTx, stack: string): Steps<string[]> {
  const mounted = yield* mountedData(yield* surveyData(tx, stack));
  const names: string[] = [];
  for (const name of mounted.keys()) {
    const owner = accessOf(tx, name, new Map())?.stack ?? stack;
    if (!isBindName(name) && owner === stack)
      names.push(...localCopies(tx, name).map((one) => claimName(tx, one)));
    yield;
  }
  return names.sort();
}

export function localCopies(tx: ReadTx, volume: string): VolumeClaim[] {
  return tx
    .find('claim', { volume })
    .filter((claim) => copyState(claim) === 'current' && !claim.stamp?.isRemote);
}

export function nodeNames(tx: ReadTx, copies: Iterable<VolumeClaim>): string[] {
  return Array.from(copies, ({ nodeId }) => nodeName(tx, nodeId)).sort();
}
