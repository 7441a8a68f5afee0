import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import type { NodeUsage } from '../../common/api/health/usage.ts';
import { endsWithin } from '../../common/async/deadline.ts';
import { SwarmError } from '../../common/base/errors.ts';
import { isSlice } from '../../common/docker/containers/cgroup-options.ts';
import type { LogConfig } from '../../common/docker/logs/log-config.ts';
import type { AllowLists } from '../../common/edge/allow-lists.ts';
import { ENGINE_LIMITS } from '../../common/limits/engine.ts';
import { checkLimit } from '../../common/limits/limit.ts';
import type { CanaryTask } from '../../proto/gen/swarm/canary.ts';
import type { RegistryHostInit } from '../runtime/image/registry/host.ts';
import { unmountBelow } from '../runtime/rootfs.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { cgroupCpuSeconds } from '../runtime/system/cgroup-stats.ts';
import { readOrEmptySync } from '../runtime/system/optional-files.ts';
import { type Change, containerChanges } from './archive/changes.ts';
import { assemble, type EngineComponents, type EngineInit, type EngineParts } from './assemble.ts';
import type { Builder } from './build/builder.ts';
import type { BuildKit } from './buildkit/buildkit.ts';
import { adopt, removeFailedStarts } from './container/adoption.ts';
import { inspectContainer } from './container/inspect.ts';
import { type ProcessTable, processesByPs, processTable } from './container/process-table.ts';
import { stopForShutdown } from './container/shutdown.ts';
import type { AcceptApiConnection } from './container/spec/api-sockets.ts';
import { statsSample } from './container/stats.ts';
import { UserCommands } from './container/user-commands.ts';
import type { KeptVolumes } from './data/kept/kept-volumes.ts';
import type { BackupJobs } from './data/restic/jobs.ts';
import type { Restic } from './data/restic/restic.ts';
import type { VolumeSnapshots } from './data/snapshot/snapshots.ts';
import type { VolumeStandbys } from './data/standby/standbys.ts';
import type { VolumeTransfers } from './data/transfer/transfers.ts';
import type { Reclaimer } from './disk/reclaimer.ts';
import { attach } from './exec/attach.ts';
import { runHooks } from './exec/lifecycle-hooks.ts';
import type { PathStat } from './files/read-archive.ts';
import type { Images } from './image/images.ts';
import type { NeededImages } from './image/types.ts';
import type { LogRetention, TaskLogsApi } from './logs/kept/types.ts';
import { logDetails } from './logs/settings.ts';
import { makePrivateDirectory } from './private-directory.ts';
import { shownLinks } from './record/links.ts';
import { checkTerminalSize } from './request-limits.ts';
import type { ContainerEntry } from './state/container.ts';
import type {
  AttachOptions,
  Container,
  ContainerAttachment,
  ContainerCreateBody,
  EndpointSettings,
  EngineApi,
  EngineEvent,
  ExecConfig,
  ExecInspect,
  ExecStartOptions,
  HookRun,
  HostConfig,
  LogLine,
  LogOptions,
  RemoveOptions,
  RestartMark,
  StopOptions,
  SwarmAttacher,
} from './types.ts';
import { readUsage } from './usage.ts';
import type { Volumes } from './volume/volumes.ts';

/** How long `inspect` waits for the outcome of a start. */
const LAUNCH_WAIT_MS = 5_000;

type CgroupDriver = 'cgroupfs' | 'systemd';

export class Engine implements EngineApi {
  readonly commands: UserCommands = new UserCommands(this);
  readonly images: Images;
  readonly builder: Builder;
  readonly buildKit: BuildKit;
  readonly snapshots: VolumeSnapshots;
  readonly standbys: VolumeStandbys;
  /** Loaded on first use. */
  readonly keptVolumes: () => Promise<KeptVolumes>;
  readonly volumes: Volumes;
  readonly backupJobs: BackupJobs;
  readonly restic: Restic;
  readonly volumeTransfers: VolumeTransfers;
  readonly runtime: Runtime;
  readonly reclaimer: Reclaimer;
  readonly taskLogs: TaskLogsApi;
  readonly #parts: EngineParts;
  #cgroupDriver: CgroupDriver = 'cgroupfs';

  constructor(components: EngineComponents, init: EngineInit) {
    this.#parts = assemble(components, init);
    const { images, builder, volumes, runtime } = this.#parts;
    this.images = images;
    this.builder = builder;
    this.buildKit = this.#parts.buildKit;
    this.snapshots = this.#parts.snapshots;
    this.keptVolumes = this.#parts.keptVolumes;
    this.standbys = this.#parts.standbys;
    this.volumes = volumes;
    this.backupJobs = this.#parts.backupJobs;
    this.restic = this.#parts.restic;
    this.volumeTransfers = this.#parts.volumeTransfers;
    this.runtime = runtime;
    this.reclaimer = this.#parts.reclaimer;
    this.taskLogs = this.#parts.taskLogs;
  }

  async start(): Promise<void> {
    // Each time: they may have been there before, for everybody. Root's group may pass through to what
    // is opened to it, and everybody to the socket, whose mode says who may use it.
    const { dirs, labels, exits } = this.#parts;
    await makePrivateDirectory(dirs.state, 0o710);
    await makePrivateDirectory(dirs.run, 0o711);
    await this.snapshots.thawLeftovers();
    await this.#parts.reserve.start();
    await Promise.all([
      mkdir(dirs.containers, { recursive: true, mode: 0o700 }),
      mkdir(dirs.io, { recursive: true, mode: 0o700 }),
    ]);
    unmountBelow(dirs.containers);
    await Promise.all([
      this.runtime.start(),
      this.#parts.database.open(),
      this.builder.start(),
      this.buildKit.start(),
    ]);
    this.#cgroupDriver = isSlice(this.#parts.starter.cgroupParent) ? 'systemd' : 'cgroupfs';
    await this.volumes.load();
    await this.restic.start();
    await this.#parts.staging.start();
    await this.standbys.load();
    const toStart = await adopt(this.#parts, {
      containersDir: dirs.containers,
      ioDir: dirs.io,
      labels,
    });
    await this.snapshots.start();
    const running = this.#parts.table.all().filter(({ active }) => active);
    await this.#parts.apiSockets.resume(running.map(({ record }) => record));
    await this.#parts.logs.resume(this.#parts.table.recordOf);
    void this.runtime.watch({
      outOfMemory: (id) => this.#outOfMemory(id),
      returned: () => removeFailedStarts(this.#parts),
    });
    for (const entry of toStart) exits.startLater(entry);
  }

  async stop(): Promise<void> {
    // First, because its hooks need the containers.
    await this.snapshots.stop();
    this.#parts.fsHelper.stop();
    this.#parts.apiSockets.stop();
    this.images.collector.stop();
    this.#parts.health.stopAll();
    this.#parts.exits.stop();
    for (const entry of this.#parts.table.all()) {
      entry.cancelRestart();
      entry.run?.io.close();
      await entry.run?.log?.close();
      entry.output.end();
    }
    await this.restic.stop();
    await this.#parts.staging.stop();
    await this.#parts.logs.stop();
    await this.#parts.taskLogs.stop();
    await this.#parts.files.release();
    await this.buildKit.stop();
    await this.runtime.stop();
    await this.#parts.database.close();
    await this.#parts.reserve.stop();
  }

  /** For GET /info and /version. */
  runtimeInfo(): { containerdVersion: string; runcVersion: string; cgroupDriver: CgroupDriver } {
    const { containerd, runc } = this.runtime.versions;
    return { containerdVersion: containerd, runcVersion: runc, cgroupDriver: this.#cgroupDriver };
  }

  /** For a host shutdown: refuses further starts, and stops the selected containers in parallel. */
  shutDown(select: (container: { readonly taskId: string }) => boolean): Promise<void> {
    return stopForShutdown(this.#parts, select);
  }

  /** From the next pull, push or login on. */
  setRegistries(registries: RegistryHostInit): void {
    Object.assign(this.runtime.registries, registries);
  }

  setNeededImages(needed: NeededImages, isInSwarm = (): boolean => true): void {
    this.#parts.imageUsage.isInSwarm = isInSwarm;
    this.#parts.imageUsage.needed = needed;
  }

  serveApiSockets(accept: AcceptApiConnection): void {
    this.#parts.apiSockets.accept = accept;
  }

  setSwarmAttacher(attacher: SwarmAttacher | undefined): void {
    this.#parts.attachments.attacher = attacher;
  }

  attachments(): readonly ContainerAttachment[] {
    return this.#parts.networking.attachments();
  }

  reattach(attachment: ContainerAttachment): Promise<void> {
    return this.#parts.networking.reattach(attachment);
  }

  create(
    body: ContainerCreateBody,
    options: Parameters<EngineApi['create']>[1] = {},
  ): Promise<{ id: string; warnings: string[] }> {
    return this.#parts.creator.create(body, options);
  }

  async checkStart(ref: string, signal: AbortSignal): Promise<void> {
    return this.#parts.starter.check(this.#entry(ref), signal);
  }

  async startContainer(ref: string, signal?: AbortSignal): Promise<boolean> {
    return this.#parts.lifecycle.start(this.#entry(ref), signal);
  }

  serves(ref: string): Promise<boolean> {
    return this.#parts.health.serves(this.#entry(ref));
  }

  async admitTraffic(ref: string): Promise<void> {
    return this.#parts.health.admit(this.#entry(ref));
  }

  async setAllowLists(ref: string, allowLists: AllowLists): Promise<void> {
    return this.#parts.networking.setAllowLists(this.#entry(ref), allowLists);
  }

  async setHostname(ref: string, Hostname: string): Promise<void> {
    const entry = this.#entry(ref);
    await entry.lock.run(() =>
      this.#parts.table.note(entry, { config: { ...entry.record.config, Hostname } }),
    );
  }

  async setCanary(ref: string, canary: CanaryTask | undefined): Promise<void> {
    return this.#parts.networking.setCanary(this.#entry(ref), canary);
  }

  async markRestart(ref: string, restart: RestartMark | undefined): Promise<void> {
    return this.#parts.table.note(this.#entry(ref), { restart });
  }

  async drain(ref: string, timeout: number): Promise<void> {
    return this.#parts.lifecycle.drain(this.#entry(ref), timeout);
  }

  async runHooks(ref: string, run: HookRun): Promise<void> {
    return runHooks(this.#parts, this.#entry(ref), run);
  }

  async stopContainer(ref: string, options: StopOptions = {}): Promise<boolean> {
    return this.#parts.lifecycle.stop(this.#entry(ref), options);
  }

  async restart(ref: string, options: StopOptions = {}): Promise<void> {
    await this.#parts.lifecycle.restart(this.#entry(ref), options);
  }

  async kill(ref: string, signal?: string): Promise<void> {
    await this.#parts.lifecycle.kill(this.#entry(ref), signal);
  }

  async pause(ref: string): Promise<void> {
    await this.#parts.pauses.pause(this.#entry(ref));
  }

  async unpause(ref: string): Promise<void> {
    await this.#parts.pauses.unpause(this.#entry(ref));
  }

  async rename(ref: string, name: string): Promise<void> {
    await this.#parts.settings.rename(this.#entry(ref), name);
  }

  async unlink(ref: string, alias: string): Promise<void> {
    await this.#parts.settings.unlink(this.#entry(ref), alias);
  }

  async remove(ref: string, options: RemoveOptions): Promise<void> {
    const { creator, table } = this.#parts;
    const name = ref.replace(/^\//, '');
    const creation = options.force ? creator.cancel(name) : undefined;
    if (creation) await creation;
    if (creation && !table.hasName(name)) return;
    await this.#parts.lifecycle.remove(this.#entry(ref), options);
  }

  async wait(
    ref: string,
    condition: 'not-running' | 'next-exit' | 'removed',
    signal?: AbortSignal,
  ): Promise<{ exitCode: number; error?: string }> {
    const entry = this.#entry(ref);
    if (condition === 'removed') return entry.removal(signal);
    const idle = !entry.active && entry.record.state.status !== 'restarting';
    if (condition === 'not-running' && idle) return entry.lastExit();
    return entry.nextExit(signal);
  }

  async resize(ref: string, height: number, width: number): Promise<void> {
    const entry = this.#entry(ref);
    checkTerminalSize('h', height);
    checkTerminalSize('w', width);
    mustBeActive(entry);
    await this.runtime.tasks.resize(entry.id, '', { width, height });
  }

  list(taskId?: string): readonly Container[] {
    return this.#parts.table
      .all()
      .filter(({ record }) => taskId === undefined || record.taskId === taskId)
      .map((entry) => entry.view(this.#networkIdOf));
  }

  get(ref: string): Container {
    return this.#entry(ref).view(this.#networkIdOf);
  }

  readonly #networkIdOf = (network: string) => this.#parts.sandboxes.findLocal(network)?.id ?? '';

  async inspect(ref: string): Promise<Record<string, unknown>> {
    const entry = this.#entry(ref);
    // cAdvisor inspects a container when its cgroup appears, and ignores it unless it is running.
    if (entry.launch) await endsWithin(this.#parts.clock, LAUNCH_WAIT_MS, entry.launch);
    return inspectContainer(entry.record, {
      hostname: this.#parts.sandboxes.hostnameOf(entry.record),
      logPath: this.#parts.logs.pathOf(entry.record),
      filesDir: this.#parts.sandboxes.filesDir(entry.record),
      execIds: this.#parts.execs.idsOf(entry.id),
      apparmorProfile: entry.run?.spec.process.apparmorProfile ?? '',
      links: shownLinks(entry.record, this.#parts.table.recordOf),
      networkIdOf: this.#networkIdOf,
      features: this.runtime.features,
    });
  }

  async sizes(ref: string): Promise<{ SizeRw: number; SizeRootFs: number }> {
    return this.images.sizes.ofContainer(this.#entry(ref).id);
  }

  async storage(keptCopies: readonly string[]): ReturnType<EngineApi['storage']> {
    return (await import('./disk/storage.ts')).measureStorage(this.#parts, keptCopies);
  }

  async pruneCaches(): Promise<number> {
    return (await import('./disk/storage.ts')).pruneCaches(this.reclaimer, this.#parts.dirs.state);
  }

  logDetails(ref: string): Readonly<Record<string, string>> {
    return logDetails(this.#entry(ref).record);
  }

  async *logs(ref: string, options: LogOptions): AsyncGenerator<LogLine> {
    const { record, run } = this.#entry(ref);
    yield* this.#parts.logs.read(record, run?.log, options);
  }

  logWarnings(): string[] {
    return this.#parts.logs.warnings();
  }

  /** Applies to containers that are created from now on. */
  setLogDefaults(defaults: LogConfig): void {
    this.#parts.logs.defaults = defaults;
  }

  setLogRetention(retention: LogRetention): void {
    this.#parts.keptLogs.retention = retention;
    void this.#parts.keptLogs.trim();
  }

  async attach(ref: string, options: AttachOptions): Promise<Duplex> {
    return attach(this.#parts, this.#entry(ref), options);
  }

  async execCreate(ref: string, config: ExecConfig): Promise<string> {
    return this.#parts.execs.create(this.#entry(ref), config);
  }

  execStart(execId: string, options: ExecStartOptions): Promise<Duplex | undefined> {
    return this.#parts.execs.start(execId, options);
  }

  execResize(execId: string, height: number, width: number): Promise<void> {
    return this.#parts.execs.resize(execId, height, width);
  }

  execInspect(execId: string): ExecInspect {
    return this.#parts.execs.inspect(execId);
  }

  async top(ref: string, psOptions = ''): Promise<ProcessTable> {
    const entry = this.#entry(ref);
    mustBeActive(entry);
    checkLimit(ENGINE_LIMITS.argument, 'ps_args', Buffer.byteLength(psOptions));
    const pids = await this.runtime.tasks.pids(entry.id);
    return psOptions ? processesByPs(pids, psOptions) : processTable(pids);
  }

  async stats(ref: string): Promise<Record<string, unknown>> {
    const { record } = this.#entry(ref);
    const { cgroupVersion } = this.runtime.features;
    return statsSample(record, { cgroupVersion, now: this.#parts.clock.now() });
  }

  usage(): Promise<NodeUsage> {
    const records = this.#parts.table.all().map(({ record }) => record);
    return readUsage(this.#parts, records, {
      cgroupVersion: this.runtime.features.cgroupVersion,
      cgroupOf: (record) => this.#parts.starter.cgroupOf(record),
      stateDir: this.#parts.dirs.state,
    });
  }

  cpuSeconds(id: string): number | undefined {
    const entry = this.#parts.table.byId(id);
    if (!entry?.active) return undefined;
    const cgroup = this.#parts.starter.cgroupOf(entry.record);
    return cgroupCpuSeconds(readOrEmptySync, cgroup, this.runtime.features.cgroupVersion);
  }

  async archiveStat(ref: string, path: string, signal?: AbortSignal): Promise<PathStat> {
    return this.#parts.archives.stat(this.#entry(ref), { ref, path }, signal);
  }

  async archiveGet(
    ref: string,
    path: string,
    signal?: AbortSignal,
  ): Promise<AsyncIterable<Buffer>> {
    return this.#parts.archives.read(this.#entry(ref), { ref, path }, signal);
  }

  async archivePut(
    ref: string,
    path: string,
    tar: AsyncIterable<Buffer>,
    options: Parameters<EngineApi['archivePut']>[3],
  ): Promise<void> {
    await this.#parts.archives.write(this.#entry(ref), { ref, path }, tar, options);
  }

  async *export(ref: string): AsyncGenerator<Buffer> {
    yield* this.#parts.archives.export(this.#entry(ref));
  }

  async changes(ref: string): Promise<Change[]> {
    const { record } = this.#entry(ref);
    const mountDir = join(this.#parts.dirs.containers, record.id, 'image');
    return containerChanges(record, await this.runtime.snapshots.mounts(record.id), mountDir);
  }

  async update(ref: string, change: Partial<HostConfig>): Promise<{ warnings: string[] }> {
    return { warnings: await this.#parts.settings.update(this.#entry(ref), change) };
  }

  async connectNetwork(
    network: string,
    ref: string,
    settings: EndpointSettings,
    name?: string,
  ): Promise<void> {
    await this.#parts.networking.connect(this.#entry(ref), network, settings, name);
  }

  async disconnectNetwork(network: string, ref: string, name?: string): Promise<void> {
    await this.#parts.networking.disconnect(this.#entry(ref), network, name);
  }

  onEvent(listener: (event: EngineEvent) => void, options?: { replay: boolean }): () => void {
    return this.#parts.events.listen(listener, options);
  }

  #entry(ref: string): ContainerEntry {
    return this.#parts.table.get(ref);
  }

  #outOfMemory(id: string): void {
    const entry = this.#parts.table.byId(id);
    // A late event: the exit handler has reported the kill.
    if (!entry?.run || (entry.isExiting && entry.oomReported)) return;
    entry.oomReported = true;
    this.#parts.events.container('oom', entry.record);
  }
}

function mustBeActive(entry: ContainerEntry): void {
  if (entry.active) return;
  throw new SwarmError('SWM_CONFLICT', `container ${entry.id} is not running`);
}
