// A stack's revision can record a release that has not run yet, as that of a service without replicas.

import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { Release, RevisionIds } from '../../../proto/gen/swarm/releases.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import type { StackEntry, StackRevision } from '../../../proto/gen/swarm/stacks.ts';
import { byName, mergedSpec } from '../../admission/stack/specs.ts';
import type { Releases } from '../../model/releases/advance.ts';
import { changesRelease } from '../../model/routes/task-targets.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { contentOf, findStack, serviceOf } from '../../model/specs/stack-content.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { ReadTx } from '../../store/types.ts';

/** Whether a deploy of `entry` would keep the release of the stored `spec`. */
export function hasRelease(tx: ReadTx, entry: StackEntry, spec: ServiceSpec | undefined): boolean {
  const named = spec && byName(tx, spec);
  return !changesRelease(named, mergedSpec(serviceOf(entry), named));
}

export function isAcceptedSince(
  release: Release | undefined,
  { createdAt }: StackRevision,
): boolean {
  return (release?.acceptedAt?.getTime() ?? 0) > (createdAt?.getTime() ?? 0);
}

/** `ReleaseRecord.rejectedIn` after a verdict on the candidate of `releases`. */
export function rejectedRevisions(
  tx: ReadTx,
  service: Service,
  releases: Releases,
  hasFailed: boolean,
): RevisionIds | undefined {
  const { accepted, candidate, current, rejectedIn } = releases;
  if (!candidate || !(hasFailed || rejectedIn)) return rejectedIn;
  const isAffected = (revision: StackRevision) => {
    const entry = contentOf(tx, revision).entries.find(
      (one) => nameOf(one.service?.spec) === nameOf(service.spec),
    );
    if (!entry || !hasRelease(tx, entry, current.spec)) return false;
    // In an older revision, the same release had passed.
    return (
      !hasFailed || !(isAcceptedSince(accepted, revision) || hasRelease(tx, entry, accepted.spec))
    );
  };
  const ids = (findStack(tx, stackOf('service', service) ?? '')?.revisions ?? [])
    .filter((revision) =>
      isAffected(revision) ? hasFailed : rejectedIn?.ids.includes(revision.id),
    )
    .map(({ id }) => id);
  return ids.length > 0 ? { ids } : undefined;
}
