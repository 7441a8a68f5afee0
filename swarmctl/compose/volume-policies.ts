/** The model of `x-standby`, `x-backup`, `x-snapshot` and `x-writers`. */
import type { Writers } from '../../common/data/volume-policy.ts';
import type { Nanoseconds } from './values.ts';

export const POLICY_KEYS = ['x-standby', 'x-backup', 'x-snapshot', 'x-writers'] as const;

/** On a top-level volume, or on a mount whose volume has no name in the file. */
export interface VolumePolicies {
  'x-standby'?: { every: Nanoseconds };
  'x-backup'?: {
    target: string;
    schedule?: string;
    timezone?: string;
    keep?: Record<string, number>;
  };
  'x-snapshot'?: {
    max_pause?: Nanoseconds;
    before?: string[];
    after?: string[];
    service?: string;
    timeout?: Nanoseconds;
    may_shrink?: boolean;
  };
  'x-writers'?: Writers;
}
