export interface Release {
  /** The first eight digits of its commit. */
  readonly commit: string;
  /** What `swarmd --version` prints. */
  readonly version: string;
}

/** Every release, oldest first. */
export const RELEASES = [
  { commit: '582bb62b', version: '0.1.0' },
  { commit: '333c462d', version: '0.1.0' },
  { commit: '691a74de', version: '0.2.0' },
  { commit: '372e0c89', version: '0.3.0' },
] as const satisfies readonly Release[];

export const RELEASE_0_2_0: Release = RELEASES[2];
export const LAST_RELEASE = RELEASES.at(-1) as Release;
