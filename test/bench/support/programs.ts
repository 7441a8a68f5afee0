import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** A build of swarm-ts to measure. */
export interface Build {
  readonly name: string;
  /** An unpacked package; without it, this checkout's programs on this Node.js. */
  readonly package: string | undefined;
}

export const OURS: Build = { name: 'swarm-ts', package: process.env['SWARM_PACKAGE'] };

/** Another package, such as the last release, for a before-and-after column. */
const baseline = process.env['SWARM_BASELINE'];
export const BASELINE: Build | undefined = baseline
  ? { name: 'baseline', package: baseline }
  : undefined;

// Node.js parses these certificates at each start, which takes longer than a whole command.
delete process.env['NODE_EXTRA_CA_CERTS'];

export function nodeOf(build: Build): string {
  return build.package ? `${build.package}/usr/lib/swarm-ts/node` : process.execPath;
}

/** The command line that starts `swarmctl`. */
export function swarmctlOf(build: Build): string[] {
  const program = build.package
    ? launcherIn(`${build.package}/usr/lib/swarm-ts`)
    : fileURLToPath(new URL('../../../dist/npm/swarmctl.mjs', import.meta.url));
  return [nodeOf(build), program];
}

/** The target of /usr/bin/swarmctl. Packages without the directory of chunks start an ES module. */
function launcherIn(library: string): string {
  return `${library}/swarmctl.${existsSync(`${library}/swarmctl`) ? 'cjs' : 'mjs'}`;
}
