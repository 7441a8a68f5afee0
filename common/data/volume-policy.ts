/** The volume label, on a service's mount, that overrides the default policy. */
export const VOLUME_POLICY_LABEL = 'swarm.volume.policy';
export const VOLUME_POLICIES = ['pin', 'prefer', 'any'] as const;
export type VolumePolicy = (typeof VOLUME_POLICIES)[number];

/** The volume label that says how many tasks may write the one pinned copy at a time. */
export const WRITERS_LABEL = 'swarm.volume.writers';
export const WRITERS = ['one', 'many'] as const;
export type Writers = (typeof WRITERS)[number];
export const WRITERS_FEATURE_LEVEL = 4;

/** Both spellings, with the caveat that every message which suggests them must have. */
export const MANY_WRITERS = `"x-writers: many" (volume-label=${WRITERS_LABEL}=many), which is for files such as uploads and not for a database's directory`;

export function declaresManyWriters(labels: Readonly<Record<string, string>> | undefined): boolean {
  return labels?.[WRITERS_LABEL] === 'many';
}

/** The volume label of a mount that stands for a directory of a Compose project, such as `./data`. */
export const SEED_LABEL = 'swarm.volume.seed';
/** The targets of the configs and secrets that hold a seed's files are below it. */
export const SEED_DIRECTORY = '/.swarm-seed';

/** The seed of an empty directory has only an owner and a mode, and lets the image fill the volume. */
export function seedsFiles(
  options:
    | { readonly labels: Readonly<Record<string, string>>; readonly nocopy: boolean }
    | undefined,
): boolean {
  return options?.labels[SEED_LABEL] !== undefined && options.nocopy;
}

/** NFS, CIFS, tmpfs and the like, as opposed to a plain directory, a bind or a block device. */
export function hasRemoteOptions({
  type = '',
  device = '',
}: Readonly<Record<string, string>>): boolean {
  return !['', 'none', 'bind'].includes(type) && !device.startsWith('/dev/');
}
