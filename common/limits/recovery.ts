import type { LimitTable } from './limit.ts';

/** Backups of the cluster's state, and `swarmctl backup recover`. */
export const RECOVERY_LIMITS = {
  header: { subject: 'list of images in a cluster backup', max: 16 * 1024 ** 2, unit: 'bytes' },
  imageBytes: {
    subject: 'local-only images in a cluster backup',
    max: 256 * 1024 ** 3,
    unit: 'bytes',
    hint: 'Push large images to a registry.',
  },
  imageBlobs: { subject: 'blobs of the images in a cluster backup', max: 100_000 },
  nodeSilence: { subject: 'wait for a node that lists or sends images', max: 60, unit: 'seconds' },
  nodes: { subject: 'nodes that a recovery waits for', max: 1_000 },
  ancestors: { subject: 'former clusters whose backups a recovered one inherits', max: 20 },
  formerDataIds: { subject: 'former data IDs by which a volume finds its backups', max: 20 },
  unrestored: {
    subject: 'unrestored volumes that a recovered cluster names one by one',
    max: 1_000,
  },
  clustersShown: { subject: 'clusters of one target that an error describes', max: 5 },
} as const satisfies LimitTable;
