// What services and their finished tasks mean for the removal of a volume.

import {
  conflict,
  errorMessage,
  isSwarmError,
  SwarmError,
} from '../../../../common/base/errors.ts';
import { truncatedList } from '../../../../common/base/text.ts';
import { slotVolumeName } from '../../../../common/data/names.ts';
import { isStale } from '../../../../common/data/volume-stamp.ts';
import type { VolumeStamp } from '../../../../proto/gen/swarm/volumes.ts';
import type { SwarmNodeApi } from '../../node-api.ts';

const SERVICES_SHOWN = 5;
const WITHOUT_PROCESS = ['created', 'exited', 'dead'];

/**
 * Throws if a service needs this node's copy. Otherwise removes the containers of finished tasks, if
 * they alone hold it. The engine keeps their logs.
 */
export async function freeVolume(node: SwarmNodeApi, name: string, force: boolean): Promise<void> {
  const { engine } = node;
  const stamp = engine.volumes.stampOf(name);
  // Read before the managers answer, so that a task that they assign afterwards keeps its container.
  const users = engine.volumes.users(name);
  const ofTasks = engine.list().filter(({ id, taskId }) => taskId && users.includes(id));
  if (!stamp && ofTasks.length === 0) return;

  if (!stamp || !isStale(stamp)) {
    const services = await node.mountingServices(name).catch((error: unknown) => {
      if (ofTasks.length > 0 || (!force && isServiceData(stamp)))
        throw mountsUnknown(name, error, ofTasks.length === 0);
      return undefined;
    });
    if (!services) return;
    const mounting = services.filter((service) => !hasDropped(node, service, name));
    if (mounting.length > 0) throw mounted(node, name, mounting);
  }

  const finished = ofTasks.filter(({ state }) => WITHOUT_PROCESS.includes(state.status));
  if (finished.length < users.length) return;
  for (const { id } of finished) {
    await engine.remove(id, { force: false, volumes: false }).catch((error: unknown) => {
      if (!isSwarmError(error, 'SWM_NOT_FOUND')) throw error;
    });
  }
}

/** Whether a slot runs without its slot volume. Managers cannot tell, since they do not know the image's volumes. */
function hasDropped({ engine }: SwarmNodeApi, service: string, volume: string): boolean {
  const { target, users = [] } = engine.volumes.stampOf(volume) ?? {};
  const slot = users.find(
    (user) => target && user.service === service && slotVolumeName(user, target) === volume,
  )?.slot;
  if (slot === undefined) return false;
  const [newest] = engine
    .list()
    .filter(({ name, taskId }) => name === `${service}.${slot}.${taskId}`)
    .sort((a, b) => b.createdAt - a.createdAt);
  return newest?.state.status === 'running' && !newest.mounts.some(({ name }) => name === volume);
}

function isServiceData(stamp: VolumeStamp | undefined): boolean {
  return Boolean(stamp?.users.length || (stamp?.origin?.stack && !stamp.kept));
}

/** Docker's clients match "volume is in use". */
function mounted(node: SwarmNodeApi, name: string, services: readonly string[]): SwarmError {
  const users = `service${services.length > 1 ? 's' : ''} ${truncatedList(services, SERVICES_SHOWN)}`;
  return conflict(
    `remove ${name}: volume is in use by ${users}`,
    `Remove the mount or the service first. To let a stopped service start empty, give up the data with "swarmctl volume release ${node.systemInfo().hostname}/${name}", and then remove it.`,
  );
}

function mountsUnknown(name: string, cause: unknown, mayForce: boolean): SwarmError {
  const message = `remove ${name}: cannot tell whether a service mounts the volume: ${errorMessage(cause)}`;
  return new SwarmError('SWM_UNAVAILABLE', message, {
    hint: `Try again when the node reaches a manager${mayForce ? ', or skip this check with --force' : ''}.`,
  });
}
