import { isDeepStrictEqual } from 'node:util';
import { errorMessage } from '../../../../common/base/errors.ts';
import { isBindName } from '../../../../common/data/volume-stamp.ts';
import type { Logger } from '../../../../common/log/logger.ts';
import type { Task } from '../../../../proto/gen/swarm/objects.ts';
import { VolumeStamp_State as State } from '../../../../proto/gen/swarm/volumes.ts';
import { sidecarOf } from '../../../engine/logs/kept/facts.ts';
import type { Container, EngineApi } from '../../../engine/types.ts';
import type { WriterName } from '../../../engine/volume/types.ts';
import { writtenBy } from '../slot-volumes.ts';
import {
  chooseName,
  derivedName,
  HOSTNAME_LENGTH,
  isDerived,
  isNamedAfterId,
  ownData,
  unplacedData,
  usesEngine,
  withName,
} from './rules.ts';

interface Components {
  readonly engine: EngineApi;
  readonly logger: Logger;
  /** Undefined for a task that is no longer meant to run on this node. */
  readonly wantedTask: (id: string) => Task | undefined;
}

/** Gives the writer of pinned data one host name for the data's life: RabbitMQ files its queues under it. */
export class TaskHostnames {
  readonly #components: Components;

  constructor(components: Components) {
    this.#components = components;
  }

  /** Just before a start: a restore may replace the data while the container waits. */
  async assign(task: Task, container: Container): Promise<void> {
    const { engine, wantedTask } = this.#components;
    const data = this.#dataOf(task, container, ownData);
    if (data.length === 0) return;
    const otherSlots = engine.list().flatMap((other) => {
      const wanted =
        writtenBy(other).some((name) => data.includes(name)) && wantedTask(other.taskId);
      return wanted ? [derivedName(wanted, other).slot] : [];
    });
    const name = chooseName(derivedName(task, container), this.#stored(data), otherSlots);
    this.#store(task, data, name);
    await engine.setHostname(container.id, name.hostname);
  }

  /** Keeps the name of a container that an earlier release started. Only a current one overrules a stored name. */
  adopt(task: Task, container: Container, isCurrent: boolean): void {
    const data = [ownData, unplacedData].flatMap((select) => this.#dataOf(task, container, select));
    if (data.length === 0) return;
    const name = {
      ...derivedName(task, container),
      hostname: container.id.slice(0, HOSTNAME_LENGTH),
    };
    this.#warnOnFailure(task, () => {
      if (isCurrent || !this.#stored(data).some(({ slot }) => slot === name.slot))
        this.#store(task, data, name);
    });
  }

  /** Includes the data of sidecars, which share the main container's host name. */
  #dataOf(task: Task, main: Container, select: typeof ownData): string[] {
    const { engine } = this.#components;
    if (sidecarOf(main) || !isNamedAfterId(main)) return [];
    const containers = engine.list(task.id);
    if (usesEngine(task, containers)) return [];
    return containers
      .flatMap((one) => select(task, one))
      .filter((name) => {
        const stamp = engine.volumes.stamps.get(name);
        // A sidecar's bind source gets its stamp only when the sidecar starts.
        return !stamp || (stamp.state === State.ACTIVE && !stamp.isRemote);
      });
  }

  #stored(data: readonly string[]): WriterName[] {
    return data.flatMap((one) => this.#components.engine.volumes.writerNames(one));
  }

  #store(task: Task, data: readonly string[], name: WriterName): void {
    const { volumes } = this.#components.engine;
    // A host path is the user's, and is left alone unless the name would be lost.
    for (const volume of data.filter((one) => !(isBindName(one) && isDerived(name)))) {
      const stored = volumes.writerNames(volume);
      if (stored.some((one) => isDeepStrictEqual(one, name))) continue;
      this.#warnOnFailure(task, () => volumes.setWriterNames(volume, withName(stored, name)));
    }
  }

  /** A full disk, or one without xattrs, must stop neither a task nor the agent. */
  #warnOnFailure(task: Task, store: () => void): void {
    try {
      store();
    } catch (error) {
      this.#components.logger.warn(
        { taskId: task.id, err: errorMessage(error) },
        'failed to store the host name with the data',
      );
    }
  }
}
