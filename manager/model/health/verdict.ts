// The verdict on a slot, a service, a route, a stack, a node or the swarm.

import {
  type Finding,
  isFailure,
  type ObjectRef,
  type Verdict,
} from '../../../common/api/health/findings.ts';
import { KINDS } from './kinds.ts';

/** `conditions` are those of the subject and its parts. `serving` is undefined if nothing is meant to answer. */
export function verdictOf(
  subject: ObjectRef,
  conditions: readonly Finding[],
  serving?: boolean,
): Verdict {
  const unknown = conditions.filter(({ kind }) => KINDS[kind].isUnknown);
  // An error of this kind casts doubt on all other evidence.
  if (unknown.some(({ severity }) => severity === 'error')) return 'unknown';
  if (conditions.some((one) => isFailure(one) && one.serving !== true)) return 'failing';
  if (unknown.length > 0) return 'unknown';
  if (conditions.some(({ severity }) => severity !== 'info')) return 'degraded';
  if (serving === false || conditions.some(({ kind }) => KINDS[kind].isTransient))
    return 'changing';
  const mayRest = !serving && subject.type !== 'swarm';
  return mayRest && conditions.some(({ kind }) => KINDS[kind].isIdle) ? 'idle' : 'healthy';
}
