import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** A build of swarm-ts to measure. */
export interface Build {
  readonly name: string;
  /** An unpacked package; without it, this checkout's programs on this Node.js. */
  readonly package?: string | undefined;
  /** Another built checkout. */
  readonly checkout?: string;
}

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));

export const OURS: Build = { name: 'swarm-ts', package: process.env['SWARM_PACKAGE'] };

/** Another package or built checkout, such as the last release, for a before-and-after column. */
const baseline = process.env['SWARM_BASELINE'];
export const BASELINE: Build | undefined = baseline ? baselineIn(baseline) : undefined;

/** Whether Docker, etcd and bare containerd are measured too. */
export const WITH_PEERS = process.env['SWARM_BENCH_PEERS'] !== '0';

// Node.js parses these certificates at each start, which takes longer than a whole command.
delete process.env['NODE_EXTRA_CA_CERTS'];

function baselineIn(directory: string): Build {
  const name = 'baseline';
  const isCheckout = existsSync(`${directory}/package.json`);
  return isCheckout ? { name, checkout: directory } : { name, package: directory };
}

export function nodeOf(build: Build): string {
  return build.package ? `${build.package}/usr/lib/swarm-ts/node` : process.execPath;
}

/** The command line that starts `swarmctl`. */
export function swarmctlOf(build: Build): string[] {
  const program = build.package
    ? launcherIn(`${build.package}/usr/lib/swarm-ts`)
    : launcherIn(join(build.checkout ?? ROOT, 'dist/programs'));
  return [nodeOf(build), program];
}

/** The target of /usr/bin/swarmctl. Packages without the directory of chunks start an ES module. */
function launcherIn(library: string): string {
  return `${library}/swarmctl.${existsSync(`${library}/swarmctl`) ? 'cjs' : 'mjs'}`;
}
