import type { LimitTable } from './limit.ts';

/** Limits on what nodes report about their volumes. */
export const VOLUME_RECORD_LIMITS = {
  perNode: {
    subject: 'named volumes and bind sources of a node that the managers record',
    max: 50_000,
  },
  binds: {
    subject: 'bind sources that a node stamps; the least recently used unpinned one is dropped',
    max: 4_096,
  },
  perReport: { subject: 'volumes in one report of a node', max: 500 },
  branches: {
    subject: "the restarts, moves and restores between snapshots that a volume's lineage remembers",
    max: 32,
  },
  keptBackups: { subject: 'the kept backups of a volume that findings name', max: 100 },
  dismissedBackups: {
    subject: "a volume's removed backups whose ancestors may expire; the oldest is forgotten",
    max: 32,
  },
  stampBytes: {
    subject: 'a reported volume name or path with its stamp',
    max: 16_384,
    unit: 'bytes',
  },
  users: { subject: "slots that a volume's stamp lists; unpinned ones are dropped first", max: 32 },
  writerNames: {
    subject: "writers' host names that a volume stores; others follow from the service's name",
    max: 6,
  },
  slotVolumes: { subject: "volumes of a service's image that a stack keeps", max: 32 },
  addedMounts: {
    subject: 'named volumes that a deployer with a list of stacks adds to a service at once',
    max: 96,
  },
  grants: {
    subject: "admins' mounts that a volume's access record lists; the oldest is dropped",
    max: 1_024,
  },
} as const satisfies LimitTable;
