/** The volume label, on a service's mount, that overrides the default policy. */
export const VOLUME_POLICY_LABEL = 'swarm.volume.policy';
export const VOLUME_POLICIES = ['pin', 'prefer', 'any'] as const;
export type VolumePolicy = (typeof VOLUME_POLICIES)[number];
