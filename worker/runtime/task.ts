import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../common/async/clock.ts';
import { within } from '../../common/async/deadline.ts';
import { retry } from '../../common/async/retry.ts';
import { SwarmError } from '../../common/base/errors.ts';
import { stringifyJson } from '../../common/formats/json/exact.ts';
import type { Logger } from '../../common/log/logger.ts';
import { type Process, Status } from '../../proto/gen/containerd/process.ts';
import { Options } from '../../proto/gen/containerd/runc_options.ts';
import {
  CreateTaskRequest,
  ExecProcessRequest,
  KillRequest,
} from '../../proto/gen/containerd/tasks.ts';
import type { Mount } from '../../proto/gen/containerd/types.ts';
import { endAbandonedShim } from './containerd/abandoned-shim.ts';
import type { ContainerdClient, Method } from './containerd/client.ts';
import { BUNDLES_DIR } from './containerd/config.ts';
import {
  callMessage,
  ignoreNotFound,
  isAlreadyExists,
  isCallFailure,
  isInterrupted,
  isNotFound,
  isShimGone,
} from './containerd/errors.ts';
import { labelFilter } from './containerd/filter.ts';
import { killRuncIfHung } from './containerd/hung-runc.ts';
import type { MobyRecords } from './containerd/moby-records.ts';
import type { FifoPaths } from './io/process-io.ts';
import { cgroupDirectory, usesSystemd } from './oci/cgroups-path.ts';
import { type OciRuntime, RUNC_SHIM } from './oci/runtimes.ts';
import { specJson } from './oci/spec-json.ts';
import type { OciProcess, OciResources, OciSpec } from './oci/types.ts';
import { unmountBelow } from './rootfs.ts';
import { killCgroup } from './system/cgroup.ts';

const SPEC_TYPE = 'types.containerd.io/opencontainers/runtime-spec/1/Spec';
const PROCESS_TYPE = 'types.containerd.io/opencontainers/runtime-spec/1/Process';
const RESOURCES_TYPE = 'types.containerd.io/opencontainers/runtime-spec/1/LinuxResources';
const RUNC_OPTIONS_TYPE = 'containerd.runc.v1.Options';
const RETRY_MS = 100;
/** Longer than it takes to replace a containerd that hangs (`Watchdog`). */
export const SHIM_TIMEOUT_MS = 30_000;

export interface ProcessExit {
  readonly exitCode: number;
  readonly exitedAt: number; // milliseconds since the epoch
}

export interface TaskInfo {
  readonly containerId: string;
  readonly pid: number;
  readonly status: 'created' | 'running' | 'paused' | 'stopped';
}

export interface TasksComponents {
  readonly client: ContainerdClient;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly mobyRecords: MobyRecords | undefined;
}

export interface TasksInit {
  readonly runcRoot: string;
  readonly snapshotter: string;
  readonly namespace: string;
  /** Where containerd keeps what need not survive a reboot. */
  readonly containerdState: string;
}

/**
 * containerd's tasks: the running side of containers, one at a time for each. containerd, a shim and
 * runc can die at any moment. What containerd says of a task is asked for until there is an answer;
 * a task that it does not know, any more, is over.
 */
export class Tasks {
  readonly #client: ContainerdClient;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #mobyRecords: MobyRecords | undefined;
  readonly #init: TasksInit;

  constructor(components: TasksComponents, init: TasksInit) {
    this.#client = components.client;
    this.#clock = components.clock;
    this.#logger = components.logger;
    this.#mobyRecords = components.mobyRecords;
    this.#init = init;
  }

  async list(): Promise<TaskInfo[]> {
    const { tasks } = this.#client;
    const response = await this.#client.call(tasks.list, { filter: '' });
    // The list names a task's container in `id`.
    return response.tasks.map((process) => ({
      containerId: process.containerId || process.id,
      pid: process.pid,
      status: statusOf(process),
    }));
  }

  /** Records the container that a task is made from; replaces the record of an earlier start. */
  async define(
    id: string,
    spec: OciSpec,
    labels: Record<string, string>,
    { binary, shim }: OciRuntime,
  ): Promise<void> {
    const { containers } = this.#client;
    const runcOptions = Options.fromPartial({
      root: this.#init.runcRoot,
      binaryName: binary,
      systemdCgroup: usesSystemd(spec.linux.cgroupsPath),
    });
    const options = {
      typeUrl: RUNC_OPTIONS_TYPE,
      value: Buffer.from(Options.encode(runcOptions).finish()),
    };
    const container = {
      id,
      labels,
      image: '',
      // Other shims reject runc's options.
      runtime: { name: shim, options: shim === RUNC_SHIM ? options : undefined },
      spec: { typeUrl: SPEC_TYPE, value: specJson(spec) },
      snapshotter: this.#init.snapshotter,
      snapshotKey: id,
    };
    const create = () => this.#client.call(containers.create, { container });
    const defined = create().catch(async (error: unknown) => {
      if (!isAlreadyExists(error)) throw error;
      // An update cannot change the runtime and its options.
      await this.#client.call(containers.delete, { id });
      await create();
    });
    await Promise.all([defined, this.#mobyRecords?.add(container)]);
  }

  /** The containers that were defined with all of `labels`. */
  async defined(
    labels: Readonly<Record<string, string>>,
  ): Promise<{ id: string; spec: OciSpec }[]> {
    const { containers } = this.#client;
    const request = { filters: [labelFilter(labels)] };
    const response = await this.#client.call(containers.list, request);
    return response.containers.flatMap(({ id, spec }) =>
      spec ? [{ id, spec: JSON.parse(Buffer.from(spec.value).toString('utf8')) as OciSpec }] : [],
    );
  }

  async undefine(id: string): Promise<void> {
    const { containers } = this.#client;
    const removed = ignoreNotFound(this.#client.call(containers.delete, { id }));
    await Promise.all([removed, this.#mobyRecords?.remove(id)]);
  }

  /** Makes the process, which waits for `start`. Resolves with its pid. */
  async create(
    id: string,
    init: { rootfs: readonly Mount[]; fifos: FifoPaths; terminal: boolean },
  ): Promise<number> {
    const { tasks } = this.#client;
    const { fifos, terminal } = init;
    const request = CreateTaskRequest.fromPartial({
      containerId: id,
      rootfs: [...init.rootfs],
      ...fifos,
      terminal,
    });
    const { pid } = await this.#byRunc(tasks.create, request);
    return pid;
  }

  async start(id: string, execId = ''): Promise<number> {
    const { tasks } = this.#client;
    const { pid } = await this.#byRunc(tasks.start, { containerId: id, execId });
    return pid;
  }

  /** Prepares a further process in a running container. */
  async exec(
    id: string,
    execId: string,
    init: { process: OciProcess; fifos: FifoPaths; terminal: boolean },
  ): Promise<void> {
    const { tasks } = this.#client;
    const request = ExecProcessRequest.fromPartial({
      containerId: id,
      execId,
      ...init.fifos,
      terminal: init.terminal,
      spec: { typeUrl: PROCESS_TYPE, value: specJson(init.process) },
    });
    await whileRunning(id, this.soon(id, this.#client.call(tasks.exec, request)));
  }

  /**
   * Resolves when the process has ended, also when it had before; with undefined when nobody knows
   * how, because its shim died.
   */
  async wait(id: string, execId = '', signal?: AbortSignal): Promise<ProcessExit | undefined> {
    const { tasks } = this.#client;
    const request = { containerId: id, execId };
    const init = { isOpenEnded: true, ...(signal ? { signal } : {}) };
    const wait = () => this.#client.call(tasks.wait, request, init);
    // Whatever goes wrong says nothing of the process, as long as containerd has it.
    const exit = await this.#answered(wait, { isPassing: isCallFailure, signal });
    return exit && { exitCode: exit.exitStatus, exitedAt: timeOf(exit.exitedAt, this.#clock) };
  }

  /** Removes an ended process; its output has all been written when this resolves. */
  async delete(id: string, execId = ''): Promise<void> {
    const { tasks } = this.#client;
    await this.#answered(() =>
      execId
        ? this.#client.call(tasks.deleteProcess, { containerId: id, execId })
        : this.#byRunc(tasks.delete, { containerId: id }),
    );
  }

  /** Nothing happens to a process that has ended. One that is told twice gets the signal twice. */
  async kill(
    id: string,
    signal: number,
    init: { all?: boolean; execId?: string } = {},
  ): Promise<void> {
    const { tasks } = this.#client;
    const request = KillRequest.fromPartial({ containerId: id, signal, ...init });
    await this.#answered(() => this.#byRunc(tasks.kill, request));
  }

  async pause(id: string): Promise<void> {
    const { tasks } = this.#client;
    await whileRunning(id, this.#byRunc(tasks.pause, { containerId: id }));
  }

  async resume(id: string): Promise<void> {
    const { tasks } = this.#client;
    await whileRunning(id, this.#byRunc(tasks.resume, { containerId: id }));
  }

  async resize(id: string, execId: string, size: { width: number; height: number }): Promise<void> {
    const { tasks } = this.#client;
    const request = { containerId: id, execId, ...size };
    await whileRunning(id, this.soon(id, this.#client.call(tasks.resizePty, request)));
  }

  /** New limits for a running container. */
  async update(id: string, limits: Omit<OciResources, 'devices'>): Promise<void> {
    const { tasks } = this.#client;
    const value = Buffer.from(stringifyJson(limits));
    const resources = { typeUrl: RESOURCES_TYPE, value };
    const request = { containerId: id, resources };
    await whileRunning(id, this.soon(id, this.#byRunc(tasks.update, request)));
  }

  async closeStdin(id: string, execId = ''): Promise<void> {
    const { tasks } = this.#client;
    const request = { containerId: id, execId, stdin: true };
    await ignoreNotFound(this.#client.call(tasks.closeIo, request));
  }

  /** In the host's numbering. */
  async pids(id: string): Promise<number[]> {
    const { tasks } = this.#client;
    const list = () => this.#byRunc(tasks.listPids, { containerId: id });
    const answer = await this.soon(id, this.#answered(list));
    if (!answer) throw notRunning(id);
    return answer.processes.map(({ pid }) => pid);
  }

  /**
   * Leaves nothing of the task `id`: neither its processes, which are ended without the help of runc
   * if need be, nor what a shim or runc that was killed half-way left on disk. A task of the same
   * name could not be made beside that.
   */
  async clear(id: string, cgroupsPath: string): Promise<void> {
    const cgroup = cgroupDirectory(cgroupsPath);
    const { containerdState, namespace, runcRoot } = this.#init;
    await this.delete(id).catch(async () => {
      await killCgroup(this.#clock, cgroup);
      await this.wait(id);
      await this.delete(id);
    });
    const bundle = join(containerdState, BUNDLES_DIR, namespace, id);
    await endAbandonedShim(this.#clock, { id, bundle });
    await killCgroup(this.#clock, cgroup);
    for (const dir of [bundle, join(runcRoot, namespace, id)].filter(existsSync)) {
      unmountBelow(dir);
      await rm(dir, { recursive: true, force: true });
    }
  }

  /** For what may as well be answered later, with nobody to hear it. Throws SWM_TIMEOUT. */
  soon<T>(id: string, answer: Promise<T>): Promise<T> {
    const late = () =>
      new SwarmError('SWM_TIMEOUT', `The containerd-shim of container ${id} is not responding.`, {
        hint: 'Restart the container to get a new shim.',
      });
    return within(this.#clock, { ms: SHIM_TIMEOUT_MS, late }, () => answer);
  }

  /** For the calls that a shim passes on to runc. */
  #byRunc<Request extends { containerId: string }, Response>(
    method: Method<Request, Response>,
    request: Request,
  ): Promise<Response> {
    const answer = this.#client.call(method, request);
    const id = request.containerId;
    const root = join(this.#init.runcRoot, this.#init.namespace);
    killRuncIfHung({ clock: this.#clock, logger: this.#logger }, { id, root }, answer);
    return answer;
  }

  /** Asks until there is an answer; undefined when there is no such process (any more). */
  async #answered<T>(
    call: () => Promise<T>,
    init: { isPassing?: (error: unknown) => boolean; signal?: AbortSignal | undefined } = {},
  ): Promise<T | undefined> {
    const { isPassing = isInterrupted, signal } = init;
    const isRetryable = (error: unknown) =>
      !isNotFound(error) && !signal?.aborted && isPassing(error);
    return retry(this.#clock, { delayMs: RETRY_MS, isRetryable, signal }, call).catch((error) => {
      if (isNotFound(error)) return undefined;
      throw error;
    });
  }
}

/** Throws SWM_CONFLICT when `answer` fails because the container has ended. */
async function whileRunning<T>(id: string, answer: Promise<T>): Promise<T> {
  try {
    return await answer;
  } catch (error) {
    const hasEnded = /container not running|cannot \w+ (in )?a (stopped|deleted) /.test(
      callMessage(error),
    );
    if (!hasEnded && !isNotFound(error) && !isShimGone(error)) throw error;
    throw notRunning(id, error);
  }
}

function notRunning(id: string, cause?: unknown): SwarmError {
  return new SwarmError('SWM_CONFLICT', `container ${id} is not running`, { cause });
}

function statusOf(process: Process): TaskInfo['status'] {
  switch (process.status) {
    case Status.CREATED:
      return 'created';
    case Status.PAUSED:
    case Status.PAUSING:
      return 'paused';
    case Status.STOPPED:
      return 'stopped';
    default:
      return 'running';
  }
}

function timeOf(date: Date | undefined, clock: Clock): number {
  const time = date?.getTime() ?? 0;
  return time > 0 ? time : clock.now();
}
