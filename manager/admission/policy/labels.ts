import { SHARED_LABEL } from '../../../common/access.ts';
import { STACK_LABEL } from '../../../common/docker/api-stack.ts';
import type { Context, Labels } from './scope.ts';

/** Labels that decide ownership, or that swarmd trusts. Those of `stored` may stay. */
export function* labelViolations(
  labels: Labels,
  { stack }: Context,
  stored: Labels = {},
): Iterable<string> {
  for (const [key, value] of Object.entries(labels)) {
    if (stored[key] === value) continue;
    if (key === SHARED_LABEL || key.startsWith('com.docker.swarm.'))
      yield `it sets the label ${key}`;
    if (key === STACK_LABEL && value !== stack) yield `it has the label of stack ${value}`;
  }
}
