// Which digest a tag gets while its registry supplies none.

import type { DistributionInspect, TagVersion } from '../../common/api/docker/distribution.ts';

export interface ReportedVersion extends TagVersion {
  readonly isFromManager: boolean;
}

/** `unknown` if a node or registry that may have the image gave no clear answer. */
export type Presence = 'present' | 'absent' | 'unknown';

/** The images of the other nodes. */
export interface PeerImages {
  versions(tag: string): Promise<ReportedVersion[]>;
  /** By `name@digest`. */
  find(reference: string): Promise<DistributionInspect | undefined>;
  presence(reference: string): Promise<Presence>;
}

export interface RankedDigest {
  readonly digest: string;
  /** Another digest that the tag may have had later. */
  readonly newer: string | undefined;
}

/** The digests of a tag, in the order in which to use them. */
export function rankDigests(reports: readonly ReportedVersion[]): RankedDigest[] {
  const versions = withFirstPins(reports).sort((a, b) => b.SeenAt - a.SeenAt);
  const ofManagers = reports.filter(({ isFromManager }) => isFromManager);
  const hasRecord = ofManagers.some(({ Source }) => Source === 'registry' || Source === 'local');
  const isResolved = reports.some(({ Source }) => Source === 'registry');
  // A spec cannot overrule the registry, nor a worker the managers.
  const isOverruled = ({ Digest, Source }: ReportedVersion) =>
    (isResolved && Source === 'pinned') ||
    (hasRecord && !ofManagers.some((one) => one.Digest === Digest));
  const ranked = [...versions.filter((one) => !isOverruled(one)), ...versions.filter(isOverruled)];
  // A warning must not advertise a digest that only a spec claims against the registry.
  const rivals = versions.filter(({ Source }) => !isResolved || Source !== 'pinned');
  const digests = new Map<string, RankedDigest>();
  for (const { Digest: digest, SeenAt, Source } of ranked) {
    if (digests.has(digest)) continue;
    const mayBeLater = (one: ReportedVersion) =>
      one.SeenAt > SeenAt || (Source === 'pinned' && (isResolved || one.SeenAt === 0));
    const newer = rivals.find((one) => one.Digest !== digest && mayBeLater(one))?.Digest;
    digests.set(digest, { digest, newer });
  }
  return [...digests.values()];
}

/** A task may start long after its deploy, so only the earliest pin dates a digest. */
function withFirstPins(reports: readonly ReportedVersion[]): ReportedVersion[] {
  const first = new Map<string, ReportedVersion>();
  for (const one of reports.filter(({ Source }) => Source === 'pinned')) {
    const before = first.get(one.Digest)?.SeenAt;
    if (!before || (one.SeenAt > 0 && one.SeenAt < before)) first.set(one.Digest, one);
  }
  return [...reports.filter(({ Source }) => Source !== 'pinned'), ...first.values()];
}
