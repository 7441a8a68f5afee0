// The ways out of a failed release.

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
import { nameOf } from '../../model/specs/specs.ts';
import { mustStopFirst } from '../../model/volumes/local-volumes.ts';
import { stackOf } from '../../store/index-keys.ts';

/** For a paused or rolled back update. */
export function failureAdvice(service: Service): string {
  const { candidate, rollout } = recordOf(service);
  const isOfResponses = (candidate?.failure ?? rollout?.failure)?.isOfResponses;
  return fixAdvice(service) + (isOfResponses ? ` ${responseAdvice(service)}` : '');
}

function fixAdvice(service: Service): string {
  const [name, stack] = [nameOf(service.spec), stackOf('service', service)];
  const { kind, failure } = rolloutOf(service) ?? {};
  if (kind === RolloutKind.RESTART && !isRejected(service)) {
    const command = stack ? `stack restart -p ${stack} ${name}` : `service update --force ${name}`;
    return `Fix the cause and run "swarmctl ${command}".`;
  }
  if (kind === RolloutKind.ROLLBACK && isUpdatePaused(service)) {
    const forward = isRejected(service)
      ? `, or undo the rollback with "swarmctl service rollback ${name}"`
      : '';
    const data = mustStopFirst(service)
      ? ' If a newer release has migrated its data, it needs such a release, or a backup.'
      : '';
    return `Fix the cause and update the service again${forward}.${data}`;
  }
  // A barrier stops only automatic rollbacks.
  const isBlocked = failure?.obstacle && !recordOf(service).barrier;
  const canRollBack = kind !== RolloutKind.ROLLBACK && rollbackTarget(service) && !isBlocked;
  const rollBack = canRollBack ? `, or run "swarmctl service rollback ${name}"` : '';
  return `Fix the cause and update the service again${rollBack}.`;
}

export function responseAdvice(service: Service): string {
  const skip = `If that answer is intended, ${skipRemedy(service)}.`;
  return routesOf(service.spec).some(({ port, checkPath }) => port > 0 && !checkPath)
    ? `${skip} To check another path, give the route the option check=PATH.`
    : skip;
}

function skipRemedy(service: Service): string {
  if (stackOf('service', service))
    return 'repeat "swarmctl stack deploy" with --skip-response-check';
  return recordOf(service).candidate
    ? `accept it with "swarmctl service update --skip-response-check ${nameOf(service.spec)}"`
    : 'repeat the update with --skip-response-check';
}

/** A timeout of updates, as the user of this service sets it. */
export function timeoutSetting(service: Service, kind: 'listen' | 'response'): string {
  return stackOf('service', service)
    ? `the label swarm.update.${kind}-timeout in deploy.labels`
    : `--update-${kind}-timeout`;
}
