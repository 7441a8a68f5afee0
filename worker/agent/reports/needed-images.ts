import type { Clock } from '../../../common/async/clock.ts';
import { within } from '../../../common/async/deadline.ts';
import { SwarmError } from '../../../common/base/errors.ts';
import { imageKey } from '../../../common/docker/images/keys.ts';
import { containersIn } from '../../../common/workloads/tasks/containers.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import type { ManagerConnection } from '../session/connection.ts';

const TIMEOUT_MS = 5_000;

export interface NeededImagesComponents {
  readonly clock: Clock;
  readonly connection: ManagerConnection | undefined;
  readonly liveTasks: () => readonly Task[];
}

/** See `AgentApi.neededImages`. */
export async function neededImages(
  { clock, connection, liveTasks }: NeededImagesComponents,
  keys: readonly string[],
  isLocalOnly: boolean,
): Promise<string[]> {
  const late = () => new SwarmError('SWM_UNAVAILABLE', 'no manager is reachable');
  if (!connection) throw late();
  const response = await within(clock, { ms: TIMEOUT_MS, late }, (signal) =>
    connection.neededImages({ keys: [...keys], isLocalOnly }, signal),
  );
  // A task can be older than both specs of its service.
  const assigned = liveTasks().flatMap(({ spec }) =>
    containersIn(spec).map(({ image }) => imageKey(image)),
  );
  const needed = new Set([...response.keys, ...assigned]);
  return keys.filter((key) => needed.has(key));
}
