import { unlessAborted } from '../../../common/async/abort.ts';
import type { Clock } from '../../../common/async/clock.ts';
import { deadline } from '../../../common/async/deadline.ts';
import { errorMessage, SwarmError } from '../../../common/base/errors.ts';
import { dataVersionOf, isBehind } from '../../../common/data/lineage.ts';
import { isBindName, isSameSlot } from '../../../common/data/volume-stamp.ts';
import type { Logger } from '../../../common/log/logger.ts';
import { canaryVolumeText } from '../../../common/workloads/tasks/errors.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskReason, TaskState } from '../../../proto/gen/swarm/types.ts';
import { VolumeStamp_State as State } from '../../../proto/gen/swarm/volumes.ts';
import { withReason } from '../../engine/failure-reason.ts';
import type { Container, EngineApi, SlotVolumes } from '../../engine/types.ts';
import { checkActive } from '../../engine/volume/stamp-rules.ts';
import { type Report, TemporaryError } from '../controller.ts';
import { dataText, reportWait } from './container-wait.ts';
import { TaskHostnames } from './hostnames/task-hostnames.ts';
import {
  ownerOf,
  predatesSlotVolumes,
  slotVolumesFor,
  stackLabels,
  usesOf,
  writtenAloneBy,
  writtenBy,
} from './slot-volumes.ts';
import type { TaskNode } from './task-context.ts';

/** A container's task may still be on its way to this node's worker. */
const WRITER_RECHECK_MS = 1_000;

export interface TaskVolumesComponents {
  readonly engine: EngineApi;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly node: () => TaskNode;
  /** Undefined for a task that is no longer assigned to this node. */
  readonly assignedTask: (id: string) => Task | undefined;
  /** Resolves once the managers know the stamps as they are now. */
  readonly reported: (signal: AbortSignal) => Promise<void>;
}

/** Lets tasks start only with the data that they were placed at, and records their use of it. */
export class TaskVolumes {
  readonly #components: TaskVolumesComponents;
  readonly #hostnames: TaskHostnames;
  /** By container: the end of a start in progress. */
  readonly #starting = new Map<string, Promise<unknown>>();
  /** By ID: the pinned tasks that the last run stored and did not start. */
  readonly #unstarted = new Map<string, Task>();

  constructor(components: TaskVolumesComponents) {
    this.#components = components;
    this.#hostnames = new TaskHostnames({
      ...components,
      wantedTask: (id) => [components.assignedTask(id)].find(isWanted),
    });
  }

  get #stamps() {
    return this.#components.engine.volumes.stamps;
  }

  /** Before a container is created. A volume that is gone starts anew if the task expects no data in it. */
  async admit(task: Task, signal: AbortSignal): Promise<void> {
    await this.#check(task, signal);
    for (const { name } of task.volumePlacement?.volumes ?? []) {
      const isGone = !isBindName(name) && this.#stamps.missing.has(name);
      if (isGone && !expectsData(task, name)) await this.#components.engine.volumes.recreate(name);
    }
  }

  /** Throws unless the node has the task's data: the engine would silently create it empty. */
  async #check(task: Task, signal: AbortSignal): Promise<void> {
    const { required = [], volumes = [] } = task.volumePlacement ?? {};
    const stamps = this.#stamps;
    for (const name of new Set([...required, ...volumes.map((use) => use.name)])) {
      const { id = '', generation = 0, lineage } = volumes.find((use) => use.name === name) ?? {};
      await stamps.settle(name, this.#components.clock, signal);
      if (!(await stamps.verify(name))) {
        if (expectsData(task, name)) throw this.#missing(name);
        if (isBindName(name)) await stamps.remove(name);
      }
      const stamp = stamps.get(name);
      checkActive(name, stamp);
      if (
        !id ||
        (stamp?.id === id && !isBehind(dataVersionOf(stamp), { dataId: id, generation, lineage }))
      ) {
        await stamps.checkFiles(name);
        continue;
      }
      const host = this.#host();
      throw refusal(
        TaskReason.DATA_UNAVAILABLE,
        `volume ${name} on ${host} has ${stamp?.id === id ? 'older' : 'other'} data than the task last used: restore the data, or accept this copy with "swarmctl volume adopt ${host}/${name}"`,
      );
    }
  }

  /** For the creation of one of the task's containers. */
  slotVolumes(task: Task, sidecar = ''): SlotVolumes {
    return {
      labels: stackLabels(task),
      namesFor: (targets) => {
        const names = slotVolumesFor(task, targets, sidecar);
        // Once it existed, the volume would also pin the slot of the stable version.
        const [target] = task.canary ? names.keys() : [];
        if (target) throw refusal(TaskReason.CANARY_VOLUME, canaryVolumeText(target));
        if (!predatesSlotVolumes(task)) return names;
        // Older managers do not know these volumes, and may overlap a task with its predecessor.
        return new Map([...names].filter(([, name]) => this.#isVacant(name)));
      },
    };
  }

  /** Calls `start` once the task may use its data. */
  async start(
    task: Task,
    container: Container,
    { signal, report }: { readonly signal: AbortSignal; readonly report: Report },
    start: () => Promise<unknown>,
  ): Promise<void> {
    this.#checkUnstarted(task.id);
    this.#checkPlacement(task.id);
    const uses = usesOf(task, container);
    if (uses.length === 0 && container.mounts.length === 0 && !task.spec?.sidecars)
      return void (await start());
    await this.#check(task, signal);
    await this.#stampAll(task, container);
    const { volumes = [], keepsImageVolumes } = task.volumePlacement ?? {};
    const unlisted = uses.filter(
      ({ name, target }) => target && !volumes.some((use) => use.name === name),
    );
    if (keepsImageVolumes && unlisted.length > 0 && !container.restart) {
      // If the node failed before its report, the slot would start empty elsewhere.
      for (const use of unlisted) await this.#stamps.use(use);
      await this.#components.reported(signal);
    }
    if (await this.#awaitWriters(task, container, signal, report)) {
      report('starting');
      await this.#check(task, signal);
    }
    signal.throwIfAborted();
    const started = this.#stamps.whileStarting(uses, async () => {
      if (!container.restart) await this.#hostnames.assign(task, container);
      return start();
    });
    const ended = () => this.#starting.delete(container.id);
    this.#starting.set(container.id, started.then(ended, ended));
    await started;
    await this.#keepAnonymous(task, container);
  }

  /** At the agent's start: catches up with containers that an earlier release or run started. */
  async recover(tasks: readonly Task[]): Promise<void> {
    const byId = new Map(tasks.map((task) => [task.id, task]));
    for (const task of tasks)
      if (task.volumePlacement?.volumes.some(({ isPinned }) => isPinned))
        this.#unstarted.set(task.id, task);
    const newestFirst = this.#components.engine
      .list()
      .toSorted((a, b) => b.createdAt - a.createdAt);
    for (const container of newestFirst) {
      const task = byId.get(container.taskId);
      if (!task || container.state.status === 'created') continue;
      this.#unstarted.delete(task.id);
      await this.record(task, container);
      const isCurrent = isWanted(task) || hasProcess(container);
      if (isCurrent) await this.#keepAnonymous(task, container);
      this.#hostnames.adopt(task, container, isCurrent);
    }
  }

  /** Adds the slot of a container that has run to the stamps that lack it. */
  async record(task: Task, container: Container): Promise<void> {
    if (container.state.status === 'created') return;
    const stamps = this.#stamps;
    for (const use of usesOf(task, container)) {
      const { name } = use;
      const isCurrent = hasProcess(container) || isWanted(task);
      if (isBindName(name) && isCurrent) await stamps.ensure(name, { isProvisional: true });
      const stamp = stamps.get(name);
      if (!stamp || stamp.users.some((user) => isSameSlot(user, ownerOf(task)))) continue;
      // The data may have been replaced since the container stopped.
      const usedId = task.volumePlacement?.volumes.find((one) => one.name === name)?.id;
      if (hasProcess(container) || !usedId || usedId === stamp.id) await stamps.use(use);
    }
  }

  /** The disk may be an image from before the task ran. Only the managers know whether it did. */
  #checkUnstarted(id: string): void {
    const [stored, assigned] = [this.#unstarted.get(id), this.#components.assignedTask(id)];
    if (!stored) return;
    if (assigned === stored) throw new TemporaryError('waiting for a manager to confirm the task');
    if ((assigned?.status?.state ?? TaskState.NEW) >= TaskState.RUNNING) {
      const message = `the task has run before, but the disk of ${this.#host()} has no record of it`;
      throw refusal(TaskReason.HOST_REBOOTED, message);
    }
    this.#unstarted.delete(id);
  }

  /** A restored store may have missed a promotion. Only a new task waits for the nodes that know of it. */
  #checkPlacement(id: string): void {
    const { assignedTask, engine } = this.#components;
    if (!assignedTask(id)?.volumePlacement?.predatesRestore) return;
    if (engine.list(id).some(({ state }) => state.status !== 'created')) return;
    throw refusal(
      TaskReason.DATA_UNAVAILABLE,
      "the task was placed before the cluster's state was restored: wait for its replacement",
    );
  }

  /** Stamps bind sources, and creates the slot volumes that the image no longer declares. */
  async #stampAll(task: Task, container: Container): Promise<void> {
    const { volumes } = this.#components.engine;
    for (const { name, target } of usesOf(task, container)) {
      if (target) await volumes.create({ name, labels: stackLabels(task), isProvisional: true });
      else await volumes.stamps.ensure(name, { isProvisional: true });
    }
  }

  /** Turns the anonymous volumes of an older stack task into slot volumes, while it runs. */
  async #keepAnonymous(task: Task, { id, mounts }: Container): Promise<void> {
    if (!predatesSlotVolumes(task)) return;
    const { engine, logger } = this.#components;
    const anonymous = mounts.filter((mount) => mount.anonymous);
    const names = slotVolumesFor(
      task,
      anonymous.map(({ destination }) => destination),
    );
    for (const mount of anonymous) {
      const name = names.get(mount.destination);
      if (!name || this.#stamps.reported(name)) continue;
      try {
        await engine.volumes.rename(mount.name, { name, labels: stackLabels(task) });
        await this.record(task, engine.get(id));
      } catch (error) {
        logger.warn(
          { taskId: task.id, volume: mount.name, err: errorMessage(error) },
          "failed to keep an anonymous volume for the task's successor",
        );
      }
    }
  }

  /**
   * Waits for unwanted tasks that write to the same data, and returns whether there were any. A
   * wanted one shares it on purpose, or is the predecessor in a start-first update.
   */
  async #awaitWriters(
    task: Task,
    container: Container,
    signal: AbortSignal,
    report: Report,
  ): Promise<boolean> {
    const { assignedTask, clock, engine } = this.#components;
    const names = writtenAloneBy(task, container).filter(
      (name) => !(isBindName(name) && this.#stamps.get(name)?.isRemote),
    );
    if (names.length === 0) return false;
    const isRival = (other: Container) =>
      other.taskId !== '' &&
      other.id !== container.id &&
      (hasProcess(other) || this.#starting.has(other.id)) &&
      !mayRun(assignedTask(other.taskId)) &&
      writtenBy(other).some((name) => names.includes(name));
    for (let hasWaited = false; ; hasWaited = true) {
      const rival = engine.list().find(isRival);
      if (!rival) return hasWaited;
      const shared = writtenBy(rival).find((name) => names.includes(name)) ?? '';
      reportWait(report, rival, `writes to ${dataText(shared)}`);
      const limit = deadline(clock, WRITER_RECHECK_MS, signal);
      const changed =
        this.#starting.get(rival.id) ?? engine.wait(rival.id, 'not-running', limit.signal);
      // The wait also fails when the container is removed.
      await unlessAborted(changed, limit.signal).catch(() => undefined);
      limit.cancel();
      signal.throwIfAborted();
    }
  }

  #isVacant(name: string): boolean {
    const { assignedTask, engine } = this.#components;
    if (this.#stamps.reported(name)?.state !== State.ACTIVE) return false;
    return !engine
      .list()
      .some((other) => writtenBy(other).includes(name) && isWanted(assignedTask(other.taskId)));
  }

  #missing(name: string): SwarmError {
    const host = this.#host();
    const problem = isBindName(name)
      ? `bind source ${name} is missing on ${host}: restore it`
      : `volume ${name} is missing on ${host}: restore it with "swarmctl volume import ${host}/${name}"`;
    return refusal(
      TaskReason.DATA_UNAVAILABLE,
      `${problem}, or give up the data with "swarmctl volume release ${host}/${name}"`,
    );
  }

  #host(): string {
    const { description, id } = this.#components.node();
    return description?.hostname || id;
  }
}

function refusal(reason: TaskReason, message: string): SwarmError {
  return withReason(new SwarmError('SWM_FAILED_PRECONDITION', message), reason);
}

function expectsData({ volumePlacement }: Task, name: string): boolean {
  const { required = [], volumes = [] } = volumePlacement ?? {};
  return required.includes(name) || volumes.some((use) => use.name === name && use.id !== '');
}

function isWanted(task: Task | undefined): boolean {
  return task !== undefined && task.desiredState <= TaskState.COMPLETE;
}

/** A restored store may hold a task at READY that has since replaced its predecessor. */
function mayRun(task: Task | undefined): boolean {
  return isWanted(task) && task?.desiredState !== TaskState.READY;
}

function hasProcess({ state }: Container): boolean {
  return state.status === 'running' || state.status === 'paused';
}
