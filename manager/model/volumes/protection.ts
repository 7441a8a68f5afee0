import type { ProtectionSpec, VolumeProtection } from '../../../proto/gen/swarm/protection.ts';

export const PROTECTION_FEATURE_LEVEL = 3;

/** The policies in effect. */
export function policiesOf(protection: VolumeProtection | undefined): ProtectionSpec {
  const { assigned, declared } = protection ?? {};
  return {
    standby: assigned?.standby ?? declared?.standby,
    backup: assigned?.backup ?? declared?.backup,
    snapshot: assigned?.snapshot ?? declared?.snapshot,
  };
}
