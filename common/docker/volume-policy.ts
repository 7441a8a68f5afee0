/** The volume label, on a service's mount, that overrides the default policy. */
export const VOLUME_POLICY_LABEL = 'swarm.volume.policy';
export const VOLUME_POLICIES = ['pin', 'prefer', 'any'] as const;
export type VolumePolicy = (typeof VOLUME_POLICIES)[number];

/** The volume label of a mount that stands for a directory of a Compose project, such as `./data`. */
export const SEED_LABEL = 'swarm.volume.seed';

/** NFS, CIFS, tmpfs and the like, as opposed to a plain directory, a bind or a block device. */
export function hasRemoteOptions({
  type = '',
  device = '',
}: Readonly<Record<string, string>>): boolean {
  return !['', 'none', 'bind'].includes(type) && !device.startsWith('/dev/');
}
