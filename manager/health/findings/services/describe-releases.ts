import type { CandidatePhase, ServiceReleases } from '../../../../common/api/workloads/releases.ts';
import { compact } from '../../../../common/base/compact.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import {
  type Failure,
  Candidate_Phase as Phase,
  Rollout_Kind as RolloutKind,
} from '../../../../proto/gen/swarm/releases.ts';
import { isUpdatePaused } from '../../../model/releases/facts.ts';
import { releasesOf } from '../../../model/releases/record.ts';
import { isJob } from '../../../model/specs/modes.ts';
import { serviceChanges, shortImage } from '../../../model/specs/spec-changes.ts';
import { imageOf } from '../../../model/specs/specs.ts';

export function describeReleases(service: Service): ServiceReleases | undefined {
  const { accepted, candidate, rollout } = releasesOf(service);
  const { spec } = service;
  if (!spec || isJob(service) || !(candidate ?? rollout ?? accepted.acceptedAt)) return undefined;
  // The failure of a paused rollback is its own.
  const undone =
    rollout?.kind === RolloutKind.ROLLBACK && !isUpdatePaused(service)
      ? rollout.failure
      : undefined;
  return compact({
    Accepted:
      accepted.spec &&
      compact({
        Image: shortImage(imageOf(accepted.spec.task)),
        AcceptedAt: accepted.acceptedAt?.toISOString(),
        Warning: accepted.warning,
      }),
    Candidate:
      candidate &&
      compact({
        Image: shortImage(imageOf(spec.task)),
        Changes: (accepted.spec && serviceChanges(accepted.spec, spec)) || undefined,
        Phase: Phase[candidate.phase].toLowerCase() as CandidatePhase,
        Cause: candidate.failure ? causeOf(candidate.failure) : candidate.doubt,
        Warning: candidate.warning,
        Exposed: candidate.isExposed || undefined,
      }),
    RolledBack:
      undone &&
      compact({
        Image: shortImage(undone.image),
        Changes: undone.changes || undefined,
        Cause: causeOf(undone),
        Loss: undone.loss,
      }),
  });
}

/** The stored text continues Docker's "update paused". */
export function causeOf({ text }: Failure): string {
  return text.replace(/^(because|due to) /, '');
}
