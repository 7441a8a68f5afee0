export interface Release {
  /** The first eight digits of its commit. */
  readonly commit: string;
  /** What `swarmd --version` prints. */
  readonly version: string;
  readonly featureLevel: number;
}

/** Every release, oldest first. */
export const RELEASES = [
  { commit: '582bb62b', version: '0.1.0', featureLevel: 0 },
  { commit: '333c462d', version: '0.1.0', featureLevel: 1 },
  { commit: '691a74de', version: '0.2.0', featureLevel: 2 },
  { commit: '372e0c89', version: '0.3.0', featureLevel: 3 },
  { commit: 'd39896cb', version: '0.4.0', featureLevel: 4 },
] as const satisfies readonly Release[];

export const RELEASE_0_2_0: Release = RELEASES[2];
export const RELEASE_0_3_0: Release = RELEASES[3];
export const RELEASE_0_4_0: Release = RELEASES[4];
export const LAST_RELEASE = RELEASES.at(-1) as Release;

export function releaseOf(commit: string): Release {
  const release = RELEASES.find((each) => each.commit === commit);
  if (!release) throw new Error(`${commit} is not in test/compat/releases.ts`);
  return release;
}

/** The release that an upgrade test starts from. A file for an earlier one sets the variable, and imports the test. */
export function upgradedRelease(): Release {
  return releaseOf(process.env['SWARM_E2E_UPGRADE_FROM'] ?? LAST_RELEASE.commit);
}
