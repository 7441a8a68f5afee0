import { unlessAborted } from '../../../common/async/abort.ts';
import {
  deviceConfig,
  deviceSource,
  namesDevice,
} from '../../../common/docker/containers/devices.ts';
import type { ContainerSettings } from '../../../common/workloads/options/table.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import type { Container, EngineApi } from '../../engine/types.ts';
import type { Report } from '../controller.ts';
import { reportWait } from './container-wait.ts';

/** Lists the devices that a container has exclusively. Unlike a label, no image or spec can set it. */
const RESERVED_ANNOTATION = 'swarm.reserved-devices';

/** The generic resources of a task that are devices. */
export function reservedDeviceSettings(task: Task): ContainerSettings {
  const reserved = task.assignedGenericResources
    .map(({ resource }) => (resource?.$case === 'named' ? resource.named.value : ''))
    .filter(namesDevice);
  const Annotations = { [RESERVED_ANNOTATION]: reserved.map(deviceSource).join(' ') };
  return {
    ...deviceConfig(reserved),
    ...(reserved.length > 0 ? { Annotations } : {}),
  };
}

/**
 * Keeps reserved devices exclusive. The scheduler reassigns one as soon as its task is told to stop,
 * while that task's container may use it until its grace period ends.
 */
export class ReservedDevices {
  readonly #engine: Pick<EngineApi, 'list' | 'startContainer' | 'wait'>;
  /** Starts in progress, whose containers do not count as running yet. */
  readonly #starts = new Map<Container, Promise<unknown>>();

  constructor(engine: Pick<EngineApi, 'list' | 'startContainer' | 'wait'>) {
    this.#engine = engine;
  }

  /** Starts a container once no other one has its reserved devices. */
  async start(container: Container, signal: AbortSignal, report: Report = () => {}): Promise<void> {
    for (let holder = this.#holder(container); holder; holder = this.#holder(container)) {
      reportWait(report, holder, 'has a device that is reserved for this task');
      const busy = this.#starts.get(holder) ?? this.#engine.wait(holder.id, 'not-running', signal);
      // A holder that failed to start or was removed has released its devices too.
      await unlessAborted(
        busy.catch(() => {}),
        signal,
      );
      report('starting');
    }
    const start = this.#engine
      .startContainer(container.id, signal)
      .finally(() => this.#starts.delete(container));
    this.#starts.set(container, start);
    await start;
  }

  /** Undefined if the container's devices are free. */
  #holder(container: Container): Container | undefined {
    const wanted = reservedBy(container);
    if (wanted.length === 0) return undefined;
    const conflicts = (other: Container) =>
      other.id !== container.id && reservedBy(other).some((device) => wanted.includes(device));
    for (const other of this.#starts.keys()) if (conflicts(other)) return other;
    return this.#engine
      .list()
      .find((other) => ['running', 'paused'].includes(other.state.status) && conflicts(other));
  }
}

function reservedBy({ hostConfig }: Container): string[] {
  return hostConfig.Annotations?.[RESERVED_ANNOTATION]?.split(' ') ?? [];
}
