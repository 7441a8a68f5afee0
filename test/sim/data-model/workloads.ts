import type { Accessor } from './driver.ts';
import { type Mount, SLOT_TEMPLATE, type Workload } from './steps.ts';

export const DB: Workload = { name: 'app_db', mounts: [{ volume: 'app_vol' }] };
/** `DB` after a rename. */
export const PG: Workload = { ...DB, name: 'app_pg' };
/** A second writer that the file asks for. */
export const SIDECAR: Workload = { ...DB, name: 'app_sidecar' };
export const FILES: Workload = { name: 'app_files', mounts: [{ volume: 'app_uploads' }] };
/** `FILES` after its mount is removed. Its finished tasks still hold the volume. */
export const UNMOUNTED_FILES: Workload = { ...FILES, mounts: [] };
export const SHARD: Workload = {
  name: 'app_shard',
  mounts: [{ volume: `app_part-${SLOT_TEMPLATE}` }],
};
export const BIND_SOURCE = '/srv/pages';
export const WIKI: Workload = { name: 'app_wiki', mounts: [{ volume: BIND_SOURCE }] };
export const SCRATCH: Workload = {
  name: 'app_scratch',
  mounts: [{ volume: `app_scratch.${SLOT_TEMPLATE}-data-0-15642871`, isAnonymous: true }],
};
/** Reads the volumes of two services. */
export const DUMP: Workload = {
  name: 'app_dump',
  isCron: true,
  mounts: [...DB.mounts, ...FILES.mounts].map((mount) => ({ ...mount, isReadOnly: true })),
};

const MEDIA: Mount = { volume: 'app_media', hasManyWriters: true };
export const WEB: Workload = { name: 'app_web', mounts: [MEDIA], replicas: 2 };
export const WEB_WITH_CANARY: Workload = { ...WEB, hasCanary: true };
/** `WEB` before its volume gets many writers. */
export const SINGLE_WEB: Workload = {
  name: WEB.name,
  mounts: [{ volume: MEDIA.volume }],
  replicas: 1,
};
export const WORKER: Workload = { name: 'app_worker', mounts: [MEDIA] };
export const SWEEP: Workload = { name: 'app_sweep', mounts: [MEDIA], isCron: true };
/** Only the scenarios with many writers have these. */
export const MEDIA_USERS = [WEB, WORKER, SWEEP];

export const SOLO: Workload = { name: 'solo', mounts: [{ volume: 'ext' }] };
export const REPORT: Workload = {
  name: 'report',
  isCron: true,
  mounts: [{ volume: 'ext', isReadOnly: true }],
};
/** Its volume has no container between two runs. */
export const TALLY: Workload = { name: 'tally', isCron: true, mounts: [{ volume: 'counts' }] };

/** A stack file has `DB` or `PG`, and any of these. */
export const STACK_EXTRAS = [SIDECAR, FILES, SHARD, WIKI, SCRATCH, DUMP];
export const OUTSIDE_STACK = [SOLO, REPORT, TALLY];
export const WORKLOADS = [DB, PG, ...STACK_EXTRAS, ...MEDIA_USERS, ...OUTSIDE_STACK];

/** Standalone containers, and slots that scaling adds to a plain volume name, may have copies of their own. */
export function isPinned({ service, slot }: Accessor): boolean {
  const mounts = WORKLOADS.find(({ name }) => name === service)?.mounts ?? [];
  return mounts.some(
    ({ volume, hasManyWriters }) => slot <= 1 || hasManyWriters || volume.includes(SLOT_TEMPLATE),
  );
}

/** The volume, and those that some service mounts beside it. */
export function groupOf(volume: string): string[] {
  const users = WORKLOADS.filter(({ mounts }) => mounts.some((mount) => mount.volume === volume));
  return [volume, ...users.flatMap(({ mounts }) => mounts.map((mount) => mount.volume))];
}
