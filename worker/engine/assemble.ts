import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import type { Pacing } from '../../common/async/time-slices.ts';
import type { Random } from '../../common/base/random.ts';
import type { Logger } from '../../common/log/logger.ts';
import type { NetDriverApi } from '../../netdriver/index.ts';
import type { Members } from '../runtime/image/exchange/members.ts';
import type { RegistryHostInit } from '../runtime/image/registry/host.ts';
import { CdiRegistry } from '../runtime/oci/cdi/registry.ts';
import { OciRuntimes } from '../runtime/oci/runtimes.ts';
import { Runtime } from '../runtime/runtime.ts';
import { Archives } from './archive/archives.ts';
import { Builder } from './build/builder.ts';
import { StepNetworks } from './build/step-networks.ts';
import { BuildKit } from './buildkit/buildkit.ts';
import { PlatformChecks } from './container/checks/platform.ts';
import { Creator } from './container/creator.ts';
import { ExitHandler } from './container/exit-handler.ts';
import { HealthChecks } from './container/health/health.ts';
import { Lifecycle } from './container/lifecycle.ts';
import { Pauses } from './container/pauses.ts';
import { Settings } from './container/settings.ts';
import { ApiSockets } from './container/spec/api-sockets.ts';
import { SharedMemory } from './container/spec/shared-memory.ts';
import { Starter } from './container/starter.ts';
import { deleteVolume, recreateMissing } from './data/install.ts';
import type { KeptVolumes } from './data/kept/kept-volumes.ts';
import { BackupJobs } from './data/restic/jobs.ts';
import { Restic } from './data/restic/restic.ts';
import { VolumeSnapshots } from './data/snapshot/snapshots.ts';
import { VolumeStandbys } from './data/standby/standbys.ts';
import { Staging } from './data/transfer/staging.ts';
import { runOperation } from './data/transfer/transfer-process.ts';
import { VolumeTransfers } from './data/transfer/transfers.ts';
import { Reclaimer } from './disk/reclaimer.ts';
import { DiskReserve } from './disk/reserve.ts';
import { EventBus } from './events.ts';
import { Execs } from './exec/execs.ts';
import { FsHelper } from './files/helper/fs-helper.ts';
import { Images } from './image/images.ts';
import { ImageUsage } from './image/usage.ts';
import {
  ContainerLogs,
  type ContainerLogsComponents,
  type ContainerLogsInit,
} from './logs/container-logs.ts';
import { FinishedLogs } from './logs/finished-logs.ts';
import { KeptLogs } from './logs/kept/kept-logs.ts';
import type { LogRetention } from './logs/kept/types.ts';
import { TaskLogs } from './logs/task-logs.ts';
import { Networking } from './network/networking.ts';
import { Sandboxes } from './network/sandboxes.ts';
import { SwarmAttachments } from './network/swarm-attachments.ts';
import { EngineDatabase } from './record/database.ts';
import { ContainerTable } from './state/table.ts';
import { WriteGate } from './state/write-gate.ts';
import { InjectedFiles } from './volume/injected-files.ts';
import { Volumes } from './volume/volumes.ts';

const ENGINE_LABEL = 'swarm/engine';

export interface EngineComponents extends Pacing, Pick<ContainerLogsComponents, 'onLogsDropped'> {
  readonly netdriver: NetDriverApi;
  readonly random: Random;
  readonly logger: Logger;
  /** Give each other the content of images. */
  readonly members?: Members;
}

export interface EngineInit extends Pick<ContainerLogsInit, 'journalSocket' | 'logDefaults'> {
  /** Kept across reboots: images, containers, volumes. */
  readonly stateDir: string;
  /** Need not survive a reboot, but must survive the daemon: sockets, FIFOs, secrets. */
  readonly runDir: string;
  /** The socket of a running containerd; without it a private one is started. */
  readonly containerdAddress?: string;
  readonly containerdBinary?: string;
  readonly cgroupParent?: string;
  /** Without it, runc alone. */
  readonly ociRuntimes?: OciRuntimes;
  /** Directories of CDI specs, in rising priority. */
  readonly cdiSpecDirs?: readonly string[];
  readonly registries?: RegistryHostInit;
  readonly logRetention?: LogRetention;
}

export type EngineParts = ReturnType<typeof assemble>;

/** All that an engine consists of, connected and not started. */
export function assemble(components: EngineComponents, init: EngineInit) {
  const { stateDir, runDir, cgroupParent = '/swarm' } = init;
  const containersDir = join(stateDir, 'containers');
  const ioDir = join(runDir, 'io');
  const labels = { [ENGINE_LABEL]: stateDir };
  const cpus = availableParallelism();

  const runtime = new Runtime(components, init);
  const database = new EngineDatabase({ path: join(stateDir, 'engine.db') });
  const events = new EventBus(components);
  const table = new ContainerTable({ ...components, database });
  const reserve = new DiskReserve(components, { dir: stateDir });
  const reclaimer = new Reclaimer(components, { dir: stateDir });
  const ociRuntimes = init.ociRuntimes ?? new OciRuntimes();
  const fsHelper = new FsHelper(components);
  const spoolsDir = join(stateDir, 'log-spools');
  const logs = new ContainerLogs(components, { ...init, containersDir, spoolsDir });
  const keptLogs = new KeptLogs(components, {
    dir: join(stateDir, 'task-logs'),
    retention: init.logRetention,
  });
  reclaimer.register('kept-logs', () => keptLogs.yieldSpace());
  const finishedLogs = new FinishedLogs({ ...components, table, logs }, { dir: stateDir });
  reclaimer.register('kept-logs', () => finishedLogs.trim(0));
  const taskLogs = new TaskLogs({ ...components, table, logs, keptLogs });
  const apiSockets = new ApiSockets(components, { dir: join(runDir, 'api-sockets') });
  const writeGate: WriteGate = new WriteGate({
    optionsOf: (name) => (volumes.has(name) ? volumes.inspect(name).options : undefined),
    allMounts: () => table.all().map(({ record }) => record.mounts),
  });
  const base = {
    ...components,
    apiSockets,
    logs,
    keptLogs,
    finishedLogs,
    taskLogs,
    runtime,
    ociRuntimes,
    platforms: new PlatformChecks(runtime.cpuPlatform),
    database,
    events,
    table,
    reserve,
    reclaimer,
    fsHelper,
    writeGate,
  };
  const volumes = new Volumes(
    {
      ...base,
      deleteVolume,
      recreateMissing,
      users: (name) => table.usersOfVolume(name),
      repoint: (from, to) => table.repointVolume(from, to),
    },
    { dir: join(stateDir, 'volumes') },
  );
  // On the volumes' filesystem, under a name that no volume can have.
  const staging = new Staging(base, { dir: join(stateDir, 'volumes', '.staging') });
  const restic = new Restic(components, {
    dir: join(stateDir, 'restic'),
    proxy: init.registries?.proxy,
  });
  reclaimer.register('backup-cache', () => restic.evictCache());
  const files = new InjectedFiles({ secretsDir: join(runDir, 'secrets'), containersDir });
  const attachments = new SwarmAttachments({ table });
  const sandboxes = new Sandboxes({ ...base, attachments }, { dir: containersDir });
  const sharedMemory = new SharedMemory({ dir: join(runDir, 'shm') });
  const starter = new Starter(
    { ...base, cdi: new CdiRegistry(init.cdiSpecDirs), sandboxes, sharedMemory, volumes },
    { containersDir, ioDir, cgroupParent, labels },
  );
  const execs = new Execs(base, { ioDir });
  const snapshots = new VolumeSnapshots(
    { ...base, execs, staging, starter, volumes },
    { dir: join(stateDir, 'volumes', '.snapshots'), journalDir: join(runDir, 'snapshots') },
  );
  const standbys = new VolumeStandbys(
    { ...base, run: runOperation, snapshots, staging, volumes },
    { dir: join(stateDir, 'volumes', '.standby') },
  );
  let kept: KeptVolumes | undefined;
  const keptVolumes = async (): Promise<KeptVolumes> => {
    const { keptVolumesOnDisk } = await import('./data/kept/on-disk.ts');
    kept ??= keptVolumesOnDisk(volumes, components.clock);
    return kept;
  };
  const health = new HealthChecks({ ...base, execs, netdriver: components.netdriver });
  const exits = new ExitHandler({ ...base, starter, sandboxes, volumes, health });
  const pauses = new Pauses({ ...base, starter, health });
  const lifecycle = new Lifecycle(
    { ...base, starter, sandboxes, exits, health, pauses, volumes, files },
    { containersDir, ioDir },
  );
  exits.after = lifecycle;
  const imageUsage = new ImageUsage(components);
  const images = new Images({ ...base, pauses, imageUsage }, { dir: stateDir });
  const networks = new StepNetworks({ ...base, sandboxes });
  const buildKit = new BuildKit(
    { ...base, images, networks },
    { dir: join(stateDir, 'buildkit'), runDir },
  );
  const builder = new Builder(
    {
      ...components,
      events,
      images,
      networks,
      reclaimer,
      onBuildEnd: () => images.collector.trigger(),
    },
    { dir: join(stateDir, 'build'), runDir: join(runDir, 'build'), platform: runtime.platform },
  );
  for (const cache of [builder, buildKit]) images.collector.addCache(cache);
  runtime.assembler.retrying = (unpack) => reclaimer.retrying(unpack);
  const creator = new Creator(
    { ...base, imageUsage, volumes, files, sandboxes },
    { dir: containersDir, cpus, labels },
  );
  return {
    ...base,
    dirs: { state: stateDir, run: runDir, containers: containersDir, io: ioDir },
    labels,
    volumes,
    staging,
    snapshots,
    restic,
    backupJobs: new BackupJobs({ restic, snapshots, staging, volumes }),
    standbys,
    keptVolumes,
    volumeTransfers: new VolumeTransfers({ ...base, volumes, staging, seeds: standbys }),
    files,
    attachments,
    sandboxes,
    starter,
    execs,
    health,
    exits,
    lifecycle,
    pauses,
    images,
    imageUsage,
    builder,
    buildKit,
    creator,
    settings: new Settings({ ...base, sandboxes }, { cpus }),
    archives: new Archives({ ...base, volumes }, { dir: containersDir }),
    networking: new Networking({ ...base, attachments, sandboxes }),
  };
}
