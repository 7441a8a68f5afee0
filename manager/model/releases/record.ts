// The only code that writes a service's release record, and the statuses that follow from it.

import type { Service } from '../../../proto/gen/swarm/objects.ts';
import {
  type Release,
  type ReleaseRecord,
  Rollout_Kind as RolloutKind,
} from '../../../proto/gen/swarm/releases.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import {
  ResponseCheck,
  UpdateStatus_UpdateState as UpdateState,
  type UpdateStatus,
} from '../../../proto/gen/swarm/types.ts';
import type { Releases } from './advance.ts';
import { migratedRecord } from './migration.ts';

/** Without the specs. */
export function recordOf(service: Service): ReleaseRecord {
  return service.releases ?? migratedRecord(service);
}

export function releasesOf(service: Service, record = recordOf(service)): Releases {
  const { spec, specVersion, previousSpec, previousSpecVersion } = service;
  const { accepted, candidate, earlier } = record;
  const current = { spec, version: specVersion };
  const previous = previousSpec && { spec: previousSpec, version: previousSpecVersion };
  const unpacked = (one: Release | undefined) => (one?.spec ? one : { ...one, ...previous });
  return {
    ...record,
    current,
    previous,
    accepted: candidate ? unpacked(accepted) : { ...accepted, ...current },
    earlier: earlier && unpacked(earlier),
    answers: service.acceptedAnswers,
    stableEndpoint: service.stableEndpoint,
    latestCanary: service.canaryStatus,
  };
}

export function withReleases(service: Service, releases: Releases): Service {
  const { current, previous, answers, stableEndpoint, latestCanary, ...record } = releases;
  const { accepted, candidate, earlier } = record;
  const packed = (one: Release) =>
    one.spec === previous?.spec ? { ...one, spec: undefined } : one;
  return {
    ...service,
    spec: current.spec,
    specVersion: current.version,
    previousSpec: previous?.spec,
    previousSpecVersion: previous?.version,
    releases: {
      ...record,
      accepted: candidate ? packed(accepted) : { ...accepted, spec: undefined },
      earlier: earlier?.spec && packed(earlier),
    },
    acceptedAnswers: answers,
    stableEndpoint,
    canaryStatus: latestCanary,
    updateStatus: updateStatusOf(record),
    isRestart: record.rollout?.kind === RolloutKind.RESTART || undefined,
  };
}

/** For a change that no rollback may undo. */
export function mapFormerSpecs(
  service: Service,
  change: (spec: ServiceSpec) => ServiceSpec,
): Service {
  const { previousSpec, releases } = service;
  const map = (one: Release | undefined) => (one?.spec ? { ...one, spec: change(one.spec) } : one);
  return {
    ...service,
    previousSpec: previousSpec && change(previousSpec),
    releases: releases && {
      ...releases,
      accepted: map(releases.accepted),
      earlier: map(releases.earlier),
    },
  };
}

/** A view of the service with only that record, which is never stored. */
export function viewWith(service: Service, releases: ReleaseRecord): Service {
  return { ...service, releases };
}

function updateStatusOf({ rollout, candidate }: ReleaseRecord): UpdateStatus | undefined {
  if (!rollout) return undefined;
  const { kind, state, message, failure, canary: _, ...rest } = rollout;
  return {
    ...rest,
    // Both triples of Docker's states are in the order of ours.
    state:
      (kind === RolloutKind.ROLLBACK ? UpdateState.ROLLBACK_STARTED : UpdateState.UPDATING) + state,
    message: candidate?.doubt ? `${message}: ${candidate.doubt}` : message,
    failedTaskId: failure?.taskId,
    rollbackObstacle: failure?.obstacle,
    targetCheck: candidate?.holdsTargets ? ResponseCheck.create() : undefined,
  };
}
