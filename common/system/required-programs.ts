import { ToolVersion } from '../formats/tool-version.ts';

/** An outside program that a node runs. */
export interface RequiredProgram {
  readonly minimum: string;
  readonly neededFor: string;
  /** The package of Debian and Ubuntu that the swarm-ts package depends on or recommends. */
  readonly package?: string;
  /** A node runs containers without it. */
  readonly isOptional?: true;
  /** Defaults to `--version`. */
  readonly versionFlag?: string;
}

/** By command name. Tests compare this with the package's dependencies and docs/reference/versions.md. */
export const REQUIRED_PROGRAMS = {
  containerd: { minimum: '1.6', neededFor: 'containers', package: 'containerd' },
  runc: { minimum: '1.1', neededFor: 'containers', package: 'runc' },
  nft: { minimum: '1.0.2', neededFor: 'networks', package: 'nftables' },
  conntrack: { minimum: '1.4.6', neededFor: 'networks', package: 'conntrack' },
  // For `setpriv --pdeathsig`.
  setpriv: { minimum: '2.33', neededFor: 'backups', package: 'util-linux' },
  haproxy: { minimum: '2.4', neededFor: 'routes', package: 'haproxy', versionFlag: '-v' },
  buildah: { minimum: '1.23', neededFor: 'builds', package: 'buildah', isOptional: true },
  buildkitd: { minimum: '0.13', neededFor: 'builds with buildx', isOptional: true },
  // Earlier versions have the same exit code for a wrong password as for any failure.
  restic: { minimum: '0.17.1', neededFor: 'backups', isOptional: true, versionFlag: 'version' },
} as const satisfies Record<string, RequiredProgram>;

export type ProgramName = keyof typeof REQUIRED_PROGRAMS;

/** `version` is any text that starts with or prints one. An unknown version is not too old. */
export function isTooOld(name: ProgramName, version: string): boolean {
  const parsed = new ToolVersion(version);
  return parsed.isKnown && !parsed.isAtLeast(REQUIRED_PROGRAMS[name].minimum);
}

/** `builds need buildah 1.23 or later` */
export function requirementOf(name: ProgramName): string {
  const { minimum, neededFor } = REQUIRED_PROGRAMS[name];
  return `${neededFor} need ${name} ${minimum} or later`;
}

/** The programs that come from the distribution's packages. */
export function packagedPrograms(): (RequiredProgram & { name: ProgramName; package: string })[] {
  const entries = Object.entries(REQUIRED_PROGRAMS) as [ProgramName, RequiredProgram][];
  return entries.flatMap(([name, one]) =>
    one.package ? [{ ...one, name, package: one.package }] : [],
  );
}
