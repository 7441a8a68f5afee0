import { unlessAborted } from '../../../../common/async/abort.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import type { Random } from '../../../../common/base/random.ts';
import { UserCommands } from '../../../../worker/engine/container/user-commands.ts';
import type {
  Container,
  ContainerAttachment,
  ContainerCreateBody,
  ContainerState,
  EngineApi,
  EngineEvent,
  ImageDetail,
  LogLine,
  LogOptions,
  TaskContainerOptions,
} from '../../../../worker/engine/types.ts';
import { mountRequests, withSlotVolumes } from '../../../../worker/engine/volume/mounts.ts';
import { checkActive } from '../../../../worker/engine/volume/stamp-rules.ts';
import { seededRandom } from '../../../support/seeded-random.ts';
import { FakeVolumes } from './fake-volumes.ts';

export interface FakeImage {
  /** The error of the registry, if it does not give the image. */
  readonly pullError?: SwarmError;
  readonly createError?: Error;
  readonly local?: boolean;
  /** The paths of its VOLUME instructions. */
  readonly volumes?: readonly string[];
  readonly localOnlyBytes?: number;
  /** Digest under the tag here, and at the registry. */
  readonly digests?: { readonly local: string; readonly remote: string };
}

type Mutable = { -readonly [K in keyof Container]: Container[K] };

const IDLE: ContainerState = {
  status: 'created',
  pid: 0,
  exitCode: 0,
  error: '',
  oomKilled: false,
  startedAt: 0,
  finishedAt: 0,
  health: 'none',
};

/** Containers in memory that run until they are told to end. Implements what the agent uses. */
export class FakeEngine {
  readonly containers = new Map<string, Mutable>();
  readonly created: { body: ContainerCreateBody; task: TaskContainerOptions; name: string }[] = [];
  readonly calls: string[] = [];
  readonly pulls: string[] = [];
  images: Record<string, FakeImage> = {};
  /** What standalone containers have. */
  attachments: ContainerAttachment[] = [];
  hook = async (): Promise<void> => {};
  onStart: ((container: Container) => void) | undefined;
  startError: Error | undefined;
  /** The call that waits for a hung mount until it is cancelled. */
  hangsIn: 'create' | 'start' | undefined;
  /** No container starts before this resolves. */
  slowStart: Promise<void> | undefined;
  /** A stopped container runs until this resolves. */
  slowStop: Promise<void> | undefined;
  readonly #logs = new Map<string, LogLine[]>();
  readonly #logged = new Set<() => void>();
  readonly #listeners = new Set<(event: EngineEvent) => void>();
  readonly #waiters = new Set<() => void>();
  #next = 1;
  readonly volumes: FakeVolumes;
  readonly commands: UserCommands;

  /** `random` draws the stamps' IDs, so each node of a cluster needs its own. */ /** The start time that containers get. */
  startedAt = 1;

  constructor(random: Random = seededRandom(5)) {
    this.volumes = new FakeVolumes(random, () => this.containers.values());
    this.commands = new UserCommands(this.api());
  }

  api(): EngineApi {
    const partial: Partial<EngineApi> = {
      commands: this.commands,
      images: this.#images(),
      volumes: this.volumes,
      snapshots: { discard: async () => undefined },
      create: async (body, options) =>
        this.hangsIn === 'create' ? hang(options.signal) : this.#create(body, options),
      checkStart: async () => undefined,
      startContainer: async (id, signal) => {
        if (this.slowStart) await this.slowStart;
        return this.hangsIn === 'start' ? hang(signal) : this.#start(id);
      },
      admitTraffic: async (id) => void this.calls.push(`admit ${this.#get(id).config.Image}`),
      setAllowLists: async (id, allowLists) =>
        void this.containers.set(id, { ...this.#get(id), allowLists }),
      setHostname: async (id, Hostname) =>
        void Object.assign(this.#get(id), { config: { ...this.#get(id).config, Hostname } }),
      setCanary: async (id, canary) => void this.containers.set(id, { ...this.#get(id), canary }),
      markRestart: async (id, restart) => void Object.assign(this.#get(id), { restart }),
      restart: async (id) => {
        this.#stop(id, undefined);
        this.#start(id);
      },
      kill: async (id) => {
        if (hasProcess(this.#get(id).state)) this.exit(id, 137);
      },
      pause: async (id) => this.#setPaused(id, true),
      unpause: async (id) => this.#setPaused(id, false),
      drain: async (id) => void this.calls.push(`drain ${this.#get(id).config.Image}`),
      runHooks: (id, { phase }) => {
        this.calls.push(`${phase} ${this.#get(id).config.Image}`);
        return this.hook();
      },
      serves: async () => false,
      stopContainer: async (id, options) => {
        if (this.slowStop) await this.slowStop;
        return this.#stop(id, options?.timeout);
      },
      remove: async (id) => this.#remove(id),
      wait: (id, _condition, signal) => this.#wait(id, signal),
      taskLogs: {
        kept: async () => ({ logs: [], expiries: [] }),
        read: (id, options) => this.#readLogs(id, options),
        isTruncated: () => false,
        clear: async () => {},
      },
      logDetails: (id) => ({ of: this.#get(id).taskId }),
      list: (taskId?: string) =>
        [...this.containers.values()].filter(
          (one) => taskId === undefined || one.taskId === taskId,
        ),
      attachments: () => this.attachments,
      get: (id) => this.#get(id),
      onEvent: (listener) => {
        this.#listeners.add(listener);
        return () => this.#listeners.delete(listener);
      },
    };
    return partial as EngineApi;
  }

  ofTask(taskId: string): Container | undefined {
    return [...this.containers.values()].find((container) => container.taskId === taskId);
  }

  exit(taskId: string, exitCode: number, lostWith?: ContainerState['lostWith']): void {
    this.#set(this.#of(taskId), { status: 'exited', exitCode, pid: 0, lostWith });
  }

  /** The runtime cannot run probes, or can again. */
  breakProbes(taskId: string, probeError: string | undefined): void {
    const container = this.#of(taskId);
    this.containers.set(container.id, { ...container, probeError });
    this.#emit(container, probeError ? 'health_unknown' : 'health_known');
  }

  /** The OOM killer ends a process of the container. */
  oomKill(taskId: string): void {
    this.#set(this.#of(taskId), { oomKilled: true });
    this.#emit(this.#of(taskId), 'oom');
  }

  failProbe(taskId: string, exitCode: number, output: string): void {
    const container = this.#of(taskId);
    const healthLog = [...container.healthLog, { start: 0, end: 0, exitCode, output }];
    this.containers.set(container.id, { ...container, healthLog });
  }

  health(taskId: string, health: ContainerState['health']): void {
    const container = this.#of(taskId);
    this.#set(container, { health });
    this.#emit(container, `health_status: ${health}`);
  }

  print(taskId: string, text: string, stream: LogLine['stream'] = 'stdout'): void {
    const lines = this.#logs.get(taskId) ?? [];
    this.#logs.set(taskId, lines);
    const second = `${lines.length}`.padStart(2, '0');
    lines.push({
      stream,
      time: `2026-01-01T00:00:${second}.123456789Z`,
      data: Buffer.from(`${text}\n`),
    });
    for (const wake of [...this.#logged]) wake();
  }

  async *#readLogs(id: string, options: LogOptions): AsyncGenerator<LogLine[]> {
    const { taskId } = this.#get(id);
    const wanted = ({ stream, time }: LogLine) =>
      (stream === 'stdout' ? options.stdout : options.stderr) &&
      (options.since === undefined || Date.parse(time) >= options.since);
    const all = () => this.#logs.get(taskId) ?? [];
    const first = all().filter(wanted);
    yield options.tail === undefined
      ? first
      : first.slice(first.length - Math.min(first.length, options.tail));
    for (let seen = all().length; options.follow && !options.signal?.aborted; ) {
      const fresh = all().slice(seen);
      seen = all().length;
      yield fresh.filter(wanted);
      if (seen < all().length) continue;
      options.onCaughtUp?.();
      await this.#nextLine(options.signal);
    }
  }

  #nextLine(signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve) => {
      const wake = () => {
        this.#logged.delete(wake);
        resolve();
      };
      this.#logged.add(wake);
      signal?.addEventListener('abort', wake, { once: true });
    });
  }

  #images(): EngineApi['images'] {
    const inspect = async (reference: string) => {
      const image = this.images[reference];
      if (!image?.local) throw new SwarmError('SWM_NOT_FOUND', `No such image: ${reference}`);
      const digest = image.digests?.local ?? 'sha256:a';
      return { id: 'sha256:i', repoDigests: [`${reference}@${digest}`] } as unknown as ImageDetail;
    };
    const partial: Partial<EngineApi['images']> = {
      inspect,
      localOnlyBytes: async (reference) => this.images[reference]?.localOnlyBytes ?? 0,
      localVersions: async () => [],
      localDistribution: async () => undefined,
      pull: async (reference) => {
        this.pulls.push(reference);
        const image = this.images[reference] ?? {};
        if (image.pullError) throw image.pullError;
        this.images[reference] = { ...image, local: true };
        return inspect(reference);
      },
      distribution: async (reference) => {
        const image = this.images[reference] ?? {};
        if (image.pullError) throw image.pullError;
        const digest = image.digests?.remote ?? 'sha256:a';
        return { mediaType: '', digest, size: 0, platforms: [] };
      },
    };
    return partial as EngineApi['images'];
  }

  async #create(
    body: ContainerCreateBody,
    options: { name?: string; task?: TaskContainerOptions },
  ): Promise<{ id: string; warnings: string[] }> {
    const { name = '', task } = options;
    const { createError } = this.images[body.Image] ?? {};
    if (createError) throw createError;
    if (task) this.created.push({ body, task, name });
    const Volumes = Object.fromEntries(
      (this.images[body.Image]?.volumes ?? []).map((path) => [path, {}]),
    );
    const requests = withSlotVolumes(
      mountRequests({ ...body, Volumes }, body.HostConfig ?? {}),
      task?.slotVolumes,
    );
    const mounts = await Promise.all(
      requests.map((request) =>
        this.volumes.mountPoint(
          request,
          task !== undefined,
          task?.permits?.find(({ name }) => name === request.source)?.stack,
        ),
      ),
    );
    const id = `${this.#next++}`.padStart(64, '0');
    const health = (body.Healthcheck?.Test?.[0] ?? 'NONE') === 'NONE' ? 'none' : 'starting';
    this.containers.set(id, {
      id,
      name,
      createdAt: 0,
      config: body,
      hostConfig: body.HostConfig ?? {},
      imageId: '',
      state: { ...IDLE, health },
      healthLog: [],
      restartCount: 0,
      mounts,
      networks: {},
      ports: [],
      taskId: task?.taskId ?? '',
    });
    this.#emit(this.#get(id), 'create');
    return { id, warnings: [] };
  }

  #start(id: string): boolean {
    if (this.startError) throw this.startError;
    const container = this.#get(id);
    if (container.state.status === 'running') return false;
    for (const { name } of container.mounts) checkActive(name, this.volumes.stamps.get(name));
    container.restart &&= { ...container.restart, isDue: false };
    if (container.restart && container.state.health !== 'none')
      this.#set(container, { health: 'starting' });
    this.#set(container, { status: 'running', pid: 4000 + Number(id), startedAt: this.startedAt });
    this.#emit(container, 'start');
    this.onStart?.(this.#get(id));
    return true;
  }

  #setPaused(id: string, isPaused: boolean): void {
    const container = this.#get(id);
    if (!hasProcess(container.state)) throw new SwarmError('SWM_CONFLICT', `${id} is not running`);
    this.#set(container, { status: isPaused ? 'paused' : 'running' });
    this.#emit(container, isPaused ? 'pause' : 'unpause');
  }

  #stop(id: string, timeout: number | undefined): boolean {
    this.calls.push(`stop ${this.#get(id).taskId} ${timeout}`);
    if (!hasProcess(this.#get(id).state)) return false;
    this.#set(this.#get(id), { status: 'exited', exitCode: 143, pid: 0 });
    return true;
  }

  async #remove(id: string): Promise<void> {
    const { mounts } = this.#get(id);
    this.calls.push(`remove ${this.#get(id).taskId}`);
    this.containers.delete(id);
    for (const wake of this.#waiters) wake();
    for (const { anonymous, name } of mounts) if (anonymous) await this.volumes.remove(name, true);
  }

  #wait(id: string, signal?: AbortSignal): Promise<{ exitCode: number }> {
    return new Promise((resolve, reject) => {
      const look = () => {
        const state = this.containers.get(id)?.state;
        if (!state) return finish(() => reject(new Error(`No such container: ${id}`)));
        if (!hasProcess(state)) finish(() => resolve({ exitCode: state.exitCode }));
      };
      const abort = () => finish(() => reject(signal?.reason));
      const finish = (settle: () => void) => {
        this.#waiters.delete(look);
        signal?.removeEventListener('abort', abort);
        settle();
      };
      this.#waiters.add(look);
      signal?.addEventListener('abort', abort, { once: true });
      if (signal?.aborted) abort();
      else look();
    });
  }

  #get(id: string): Mutable {
    const container = this.containers.get(id);
    if (!container) throw new SwarmError('SWM_NOT_FOUND', `No such container: ${id}`);
    return container;
  }

  #of(taskId: string): Mutable {
    return this.#get(this.ofTask(taskId)?.id ?? taskId);
  }

  #set(container: Mutable, state: Partial<ContainerState>): void {
    container.state = { ...container.state, ...state };
    for (const wake of [...this.#waiters]) wake();
  }

  #emit({ id }: Container, action: string): void {
    const event: EngineEvent = {
      type: 'container',
      action,
      id,
      attributes: {},
      timeMs: 0,
    };
    for (const listener of [...this.#listeners]) listener(event);
  }
}

export function hasProcess({ status }: ContainerState): boolean {
  return status === 'running' || status === 'paused';
}

function hang(signal = new AbortController().signal): Promise<never> {
  return unlessAborted(new Promise<never>(() => {}), signal);
}
