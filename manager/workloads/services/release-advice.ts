// The ways out of a failed release.

import type { Advice } from '../../../common/api/health/remedies.ts';
import { advise, alternatives, sentences } from '../../../common/remedies/advise.ts';
import { command } from '../../../common/remedies/commands.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { Rollout_Kind as RolloutKind } from '../../../proto/gen/swarm/releases.ts';
import {
  isRejected,
  isUpdatePaused,
  rollbackTarget,
  rolloutOf,
} from '../../model/releases/facts.ts';
import { recordOf } from '../../model/releases/record.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import { changeRoutes, operation, raise } from '../../model/specs/remedy-subject.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { mustStopFirst } from '../../model/volumes/local-volumes.ts';

/** For a paused or rolled back update. */
export function failureAdvice(service: Service): Advice {
  const { candidate, rollout } = recordOf(service);
  const isOfResponses = (candidate?.failure ?? rollout?.failure)?.isOfResponses;
  return sentences(
    fixAdvice(service),
    isOfResponses && responseAdvice(service),
    isOfResponses && advise`If it needs longer to start, ${raise(service, 'response-timeout')}.`,
  );
}

function fixAdvice(service: Service): Advice {
  const { kind, failure } = rolloutOf(service) ?? {};
  if (kind === RolloutKind.RESTART && !isRejected(service))
    return advise`Fix the cause and ${operation('restart', service)}.`;
  const fix = advise`Fix the cause and ${operation('retry', service)}`;
  if (kind === RolloutKind.ROLLBACK && isUpdatePaused(service)) {
    const forward = isRejected(service) && command('undo-rollback', nameOf(service.spec));
    return sentences(
      alternatives([fix, forward]),
      mustStopFirst(service) &&
        'If a newer release has migrated its data, it needs such a release, or a backup.',
    );
  }
  // A barrier stops only automatic rollbacks.
  const isBlocked = failure?.obstacle && !recordOf(service).barrier;
  const canRollBack = kind !== RolloutKind.ROLLBACK && rollbackTarget(service) && !isBlocked;
  return sentences(alternatives([fix, canRollBack && operation('roll-back', service)]));
}

export function responseAdvice(service: Service): Advice {
  const skip = operation(
    recordOf(service).candidate ? 'accept-release' : 'skip-response-check',
    service,
  );
  const route = routesOf(service.spec).find(({ port, checkPath }) => port > 0 && !checkPath);
  return sentences(
    advise`If that answer is intended, ${skip}.`,
    route && advise`To check another path, ${changeRoutes(service, [route], { check: 'PATH' })}.`,
  );
}
