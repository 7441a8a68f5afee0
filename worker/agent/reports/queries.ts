import type { Clock } from '../../../common/async/clock.ts';
import { within } from '../../../common/async/deadline.ts';
import { isSwarmError, SwarmError } from '../../../common/base/errors.ts';
import { imageKey } from '../../../common/docker/images/keys.ts';
import { containersIn } from '../../../common/workloads/tasks/containers.ts';
import type {
  ClaimedVolumesRequest,
  ClaimedVolumesResponse,
} from '../../../proto/gen/swarm/dispatcher.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import type { ManagerConnection } from '../session/connection.ts';

const TIMEOUT_MS = 5_000;

interface QueryComponents {
  readonly clock: Clock;
  readonly connection: ManagerConnection | undefined;
}

/** See `AgentApi.neededImages`. */
export async function neededImages(
  { liveTasks, ...components }: QueryComponents & { liveTasks: () => readonly Task[] },
  keys: readonly string[],
  isLocalOnly: boolean,
): Promise<string[]> {
  const response = await ask(components, (connection, signal) =>
    connection.neededImages({ keys: [...keys], isLocalOnly }, signal),
  );
  // A task can be older than both specs of its service.
  const assigned = liveTasks().flatMap(({ spec }) =>
    containersIn(spec).map(({ image }) => imageKey(image)),
  );
  const needed = new Set([...response.keys, ...assigned]);
  return keys.filter((key) => needed.has(key));
}

/** See `AgentApi.claimedVolumes`. */
export async function claimedVolumes(components: QueryComponents): Promise<string[]> {
  return [...(await askForClaims(components, {})).names];
}

/** See `AgentApi.mountingServices`. */
export async function mountingServices(
  components: QueryComponents,
  volume: string,
): Promise<readonly string[] | undefined> {
  return (await askForClaims(components, { volume })).mountedBy?.names;
}

async function askForClaims(
  components: QueryComponents,
  request: ClaimedVolumesRequest,
): Promise<ClaimedVolumesResponse> {
  try {
    return await ask(components, (manager, signal) => manager.claimedVolumes(request, signal));
  } catch (error) {
    // An older leader has no claims.
    if (isSwarmError(error, 'SWM_NOT_IMPLEMENTED')) return { names: [] };
    throw error;
  }
}

function ask<T>(
  { clock, connection }: QueryComponents,
  call: (connection: ManagerConnection, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const late = () => new SwarmError('SWM_UNAVAILABLE', 'no manager is reachable');
  if (!connection) throw late();
  return within(clock, { ms: TIMEOUT_MS, late }, (signal) => call(connection, signal));
}
