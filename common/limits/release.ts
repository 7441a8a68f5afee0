import type { LimitTable } from './limit.ts';

const MIB = 1024 * 1024;

/** Server packages, as `swarmctl cluster` reads them from a release directory or URL. */
export const RELEASE_LIMITS = {
  package: { subject: 'server package', max: 512 * MIB, unit: 'bytes' },
  checksums: { subject: '`SHA256SUMS` of a release', max: MIB, unit: 'bytes' },
  redirects: { subject: 'redirects of a download', max: 10 },
  idle: { subject: 'wait for the next byte of a download', max: 20, unit: 'seconds' },
  download: { subject: 'duration of a download', max: 3_600, unit: 'seconds' },
} as const satisfies LimitTable;
