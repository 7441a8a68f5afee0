// What a service's release record says.

import type { Service } from '../../../proto/gen/swarm/objects.ts';
import {
  type Candidate,
  Candidate_Phase as CandidatePhase,
  type Release,
  type Rollout,
  Rollout_Kind as RolloutKind,
  Rollout_State as RolloutState,
} from '../../../proto/gen/swarm/releases.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { recordOf, releasesOf } from './record.ts';

export function rolloutOf(service: Service): Rollout | undefined {
  return recordOf(service).rollout;
}

export function isUpdating(service: Service): boolean {
  return rolloutOf(service)?.state === RolloutState.RUNNING;
}

export function isUpdatePaused(service: Service): boolean {
  return rolloutOf(service)?.state === RolloutState.PAUSED;
}

export function isRollingBack(service: Service): boolean {
  return isUpdating(service) && rolloutOf(service)?.kind === RolloutKind.ROLLBACK;
}

/** The candidate that is neither accepted nor rejected yet. */
export function openCandidate(service: Service): Candidate | undefined {
  return isRejected(service) ? undefined : recordOf(service).candidate;
}

/** The service's own spec is a rejected release, which is held. */
export function isRejected(service: Service): boolean {
  return recordOf(service).candidate?.phase === CandidatePhase.HELD;
}

/** Its own spec was rejected after it had replaced every task. */
export function hasReplacedAll(service: Service): boolean {
  const { barrier } = recordOf(service);
  return barrier !== undefined && !barrier.release;
}

export function rollbackTarget(service: Service, restoresRelease = false): Release | undefined {
  const { previous, accepted, earlier, candidate } = releasesOf(service);
  if (!restoresRelease) return previous;
  return candidate ? accepted : earlier;
}

/** The service's own spec, and those that a rollback or a restart can bring back. */
export function knownSpecs(service: Service | undefined): ServiceSpec[] {
  const { accepted, earlier, barrier } = service?.releases ?? {};
  const former = [accepted, earlier, barrier?.release].map((one) => one?.spec);
  return [service?.spec, service?.previousSpec, ...former].filter((spec) => spec !== undefined);
}
