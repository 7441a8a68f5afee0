import type { Node } from '../../proto/gen/swarm/objects.ts';
import { type NodeDescription, NodeState } from '../../proto/gen/swarm/types.ts';
import { failedPrecondition } from '../base/errors.ts';
import { truncatedList } from '../base/text.ts';
import { FEATURE_LEVEL, VERSION } from '../base/version.ts';

/** The version of the two releases that report no feature level. */
const UNREPORTED_VERSION = '0.1.0';
/** Their commits, by level. */
const UNREPORTED_COMMITS = ['582bb62b', '333c462d'];
const FIRST_REPORTED_LEVEL = UNREPORTED_COMMITS.length;
/** Nodes below this level use other gossip and CA protocols. */
export const MIN_COMPATIBLE_LEVEL = 1;
const NAMES_SHOWN = 20;

export interface Release {
  readonly version: string;
  readonly level: number;
}

export const THIS_RELEASE: Release = { version: VERSION, level: FEATURE_LEVEL };
export const INCOMPATIBLE_RELEASE: Release = { version: UNREPORTED_VERSION, level: 0 };

/** A node, and the release that it last registered with. */
export interface NodeRelease extends Release {
  readonly name: string;
}

/** Undefined for a node that has never registered. */
export function levelOf(description: NodeDescription | undefined): number | undefined {
  const version = description?.engine?.engineVersion;
  if (!description || !version) return undefined;
  if (description.featureLevel !== undefined) return description.featureLevel;
  // A manager of 0.1.0 dropped the level, and kept the version.
  if (version !== UNREPORTED_VERSION) return FIRST_REPORTED_LEVEL;
  return description.gossipProof.length > 0 ? 1 : 0;
}

/** Undefined for a node that has never registered. */
export function releaseOf({ id, description }: Node): NodeRelease | undefined {
  const level = levelOf(description);
  if (level === undefined) return undefined;
  const version = description?.engine?.engineVersion ?? '';
  return { name: description?.hostname || id, version, level };
}

/**
 * The release that a node runs now. Each new leader has all nodes register again, so only the
 * description of a ready node is known not to predate an upgrade.
 */
export function runningReleaseOf(node: Node): NodeRelease | undefined {
  return node.status?.state === NodeState.READY ? releaseOf(node) : undefined;
}

export function isIncompatible({ level }: Release): boolean {
  return level < MIN_COMPATIBLE_LEVEL;
}

/** `0.2.0`, or `0.1.0 build 333c462d` where the version alone is ambiguous. */
export function releaseName({ version, level }: Release): string {
  const commit = version === UNREPORTED_VERSION && UNREPORTED_COMMITS[level];
  return commit ? `${version} build ${commit}` : version;
}

/** `a, b (0.2.0); c (0.1.0 build 333c462d)` */
export function describeNodes(nodes: readonly NodeRelease[]): string {
  const sorted = nodes.toSorted((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
  const groups = [...new Set(sorted.map(releaseName))].map((release) => {
    const group = sorted.filter((node) => releaseName(node) === release);
    const names = group.map(({ name }) => name);
    return `${truncatedList(names, NAMES_SHOWN)} (${release})`;
  });
  // Nodes choose their names and versions, and terminals show them.
  return groups.join('; ').replace(/\p{C}/gu, '?');
}

/**
 * Throws SWM_FAILED_PRECONDITION when a manager of `level` would drop parts of what the swarm has
 * stored. A request without a level is from release 333c462d, or was forwarded by it.
 */
export function requireManagerLevel(
  subject: string,
  level: number | undefined,
  required: number | undefined,
): void {
  const has = level ?? MIN_COMPATIBLE_LEVEL;
  if (has >= (required ?? 0)) return;
  throw failedPrecondition(
    `${subject} cannot be a manager: it has feature level ${has}, and this swarm requires level ${required}`,
    'Upgrade swarmd on that node.',
  );
}
