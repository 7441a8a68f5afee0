import { SwarmError } from '../../../common/errors.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import type { Container, EngineApi } from '../../engine/types.ts';
import { type TaskNode, taskName } from './task-context.ts';

/** Throws if a pinned volume is gone: the engine would silently create an empty one. */
export function requirePinnedVolumes(engine: EngineApi, task: Task, node: TaskNode): void {
  const missing = task.volumePlacement?.required.find(
    (required) => !engine.volumes.list().some(({ name }) => name === required),
  );
  if (missing === undefined) return;
  const host = node.description?.hostname || node.id;
  throw new SwarmError(
    'SWM_FAILED_PRECONDITION',
    `volume ${missing} is missing on ${host}: restore it with "swarmctl volume restore ${host}/${missing}", or give up the data with "swarmctl volume release ${host}/${missing}"`,
  );
}

/**
 * The containers of the slot's other tasks that still run with a volume that `container` writes to.
 * A node that returns from a partition gets the order to stop one together with its replacement.
 */
export function slotWriters(engine: EngineApi, task: Task, container: Container): Container[] {
  const volumes = writableVolumes(container);
  if (volumes.length === 0) return [];
  return engine
    .list()
    .filter(
      (other) =>
        other.id !== container.id &&
        other.state.status === 'running' &&
        other.name === taskName({ ...task, id: other.taskId }) &&
        writableVolumes(other).some((name) => volumes.includes(name)),
    );
}

function writableVolumes({ hostConfig }: Container): string[] {
  return (hostConfig.Mounts ?? []).flatMap(({ Type, Source, ReadOnly }) =>
    Type === 'volume' && Source && !ReadOnly ? [Source] : [],
  );
}
