import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../../common/async/clock.ts';
import { UndoStack } from '../../../common/async/undo.ts';
import { SwarmError } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/log/logger.ts';
import type { SandboxInfo } from '../../../netdriver/index.ts';
import { callMessage, isInterrupted } from '../../runtime/containerd/errors.ts';
import type { LogFile } from '../../runtime/io/log-file.ts';
import { ProcessIo } from '../../runtime/io/process-io.ts';
import {
  cgroupDirectory,
  cgroupParent,
  cgroupsPath,
  usesSystemd,
} from '../../runtime/oci/cgroups-path.ts';
import { type OciRuntimes, RUNC } from '../../runtime/oci/runtimes.ts';
import { buildSpec } from '../../runtime/oci/spec.ts';
import type { OciSpec } from '../../runtime/oci/types.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import { oomKills } from '../../runtime/system/cgroup-stats.ts';
import { readOrEmpty } from '../../runtime/system/optional-files.ts';
import type { ContainerLogs } from '../logs/container-logs.ts';
import type { Sandboxes } from '../network/sandboxes.ts';
import { linkVariables } from '../record/links.ts';
import { type ContainerRecord, mountTargetsOf, volumesOf } from '../record/record.ts';
import { sharedNamespace } from '../record/shared-namespaces.ts';
import type { ContainerEntry } from '../state/container.ts';
import type { ContainerTable } from '../state/table.ts';
import { HeldSources } from '../volume/held-sources.ts';
import { withImagesMounted } from '../volume/image-mounts.ts';
import type { PlatformChecks } from './checks/platform.ts';
import { checkStart, type StartCheckComponents } from './checks/start.ts';
import { seedVolumes } from './seed-volumes.ts';
import { Accounts } from './spec/accounts.ts';
import type { ApiSockets } from './spec/api-sockets.ts';
import { withCdiEdits } from './spec/cdi-edits.ts';
import type { SharedMemory } from './spec/shared-memory.ts';
import { specInput } from './spec/spec-input.ts';
import { mountFailed, networkFailed, withStartReason } from './start-reason.ts';

/** In the container's run directory, which outlives the daemon but not the kernel log. */
const POSITION_FILE = 'kernel-log-position';

export interface StarterComponents extends StartCheckComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly logs: ContainerLogs;
  readonly ociRuntimes: OciRuntimes;
  readonly platforms: PlatformChecks;
  readonly sandboxes: Sandboxes;
  readonly sharedMemory: SharedMemory;
  readonly apiSockets: ApiSockets;
  readonly table: ContainerTable;
}

export interface StarterInit {
  readonly containersDir: string;
  readonly ioDir: string;
  readonly cgroupParent: string;
  /** Identify this engine's containers in a shared containerd. */
  readonly labels: Readonly<Record<string, string>>;
}

/** A running process and its resources. */
export interface Started {
  readonly pid: number;
  readonly startedAt: number; // milliseconds since the epoch
  readonly io: ProcessIo;
  readonly log: LogFile | undefined;
  readonly spec: OciSpec;
  readonly sandbox: SandboxInfo;
}

/** Turns a created container into a running process. */
export class Starter {
  readonly #parts: StarterComponents;
  readonly #init: StarterInit;
  readonly #accounts = new Accounts();

  constructor(components: StarterComponents, init: StarterInit) {
    this.#parts = components;
    this.#init = init;
  }

  /** The container's cgroup path, relative to the root of each hierarchy. */
  cgroupOf(record: ContainerRecord): string {
    // The daemon's cgroup-parent may have changed since a running container started.
    const running = this.#parts.table.byId(record.id)?.run?.spec.linux.cgroupsPath;
    return cgroupDirectory(running ?? this.#cgroupsPath(record));
  }

  /** The daemon's `cgroup-parent`. Throws SWM_INVALID_ARGUMENT. */
  get cgroupParent(): string {
    return cgroupParent(this.#init.cgroupParent, this.#parts.runtime.features);
  }

  #cgroupsPath({ hostConfig, id }: ContainerRecord): string {
    return cgroupsPath(hostConfig.CgroupParent || this.cgroupParent, id);
  }

  /** Whether the OOM killer ended a process of the container's last run. Call before its cleanup. */
  async hadOomKill(record: ContainerRecord): Promise<boolean> {
    const { runtime } = this.#parts;
    const count = await oomKills(this.cgroupOf(record), runtime.features.cgroupVersion);
    if (count !== undefined) return count > 0;
    if (!runtime.features.systemd) return false;
    // Earlier releases wrote no such file.
    const position = await readOrEmpty(join(this.#init.ioDir, record.id, POSITION_FILE));
    const since = position ? Number(position) : undefined;
    return runtime.oomLog.hasKilled({ id: record.id, pid: record.state.pid, since });
  }

  /** Removes any leftover processes of a container, whichever component crashed before. */
  async clear(record: ContainerRecord): Promise<void> {
    this.#parts.apiSockets.close(record.id);
    await this.#parts.runtime.tasks.clear(record.id, this.cgroupOf(record));
    this.#parts.sharedMemory.close(record);
  }

  check({ record }: ContainerEntry, signal: AbortSignal): Promise<void> {
    const dir = join(this.#init.containersDir, record.id);
    return checkStart(this.#parts, record, { dir, signal });
  }

  /** On failure, rolls everything back and throws with Docker's wording. `signal` cancels mounts. */
  async start(entry: ContainerEntry, signal: AbortSignal): Promise<Started> {
    try {
      return await this.#start(entry, signal).catch((error: unknown) => {
        // containerd or the shim died during the start, which is not the container's fault: retry.
        if (isInterrupted(error)) return this.#start(entry, signal);
        throw error;
      });
    } catch (error) {
      throw withStartReason(startError(error), entry.record);
    }
  }

  async #start(entry: ContainerEntry, signal: AbortSignal): Promise<Started> {
    const { record } = entry;
    const { runtime, logger, sandboxes, sharedMemory, table, volumes } = this.#parts;
    const { recordOf } = table;
    const ociRuntime = this.#parts.ociRuntimes.get(record.hostConfig.Runtime || RUNC);
    // Support for time namespaces was probed for runc alone.
    const timeNamespaces = runtime.features.timeNamespaces && ociRuntime.binary === RUNC;
    const cdiEdits = await this.#parts.cdi.editsFor(record.hostConfig);
    const undo = new UndoStack({ logger });
    try {
      await runtime.applyUpgrades();
      const { freshRootfs } = entry;
      entry.freshRootfs = undefined;
      if (!freshRootfs) await this.clear(record);
      const rootfs = freshRootfs ?? (await runtime.snapshots.mounts(record.id));
      const filesDir = join(this.#init.containersDir, record.id);
      await this.#parts.platforms.check({
        imageId: record.imageId,
        config: record.config,
        platform: record.imageManifest?.platform,
        rootfs,
        mountTargets: mountTargetsOf(record),
        dir: filesDir,
      });
      const sandbox = await sandboxes.open(entry).catch(networkFailed);
      undo.push(() => sandboxes.close(entry));
      undo.push(() => volumes.release(volumesOf(record), record.id));
      await volumes.acquire(volumesOf(record), record.id, signal).catch(mountFailed);
      const accounts = await this.#accounts.read(rootfs, join(filesDir, 'rootfs'));
      entry.seedConflicts = await seedVolumes(this.#parts, record, accounts, signal);
      const sources = new HeldSources(this.#parts, { dir: filesDir });
      undo.push(() => sources.release());
      const mounts = await withImagesMounted(runtime, record.mounts, () =>
        sources.hold(record.mounts, signal),
      ).catch(mountFailed);
      undo.push(() => sharedMemory.close(record));
      undo.push(() => this.#parts.apiSockets.close(record.id));
      await this.#parts.apiSockets.open(record);
      const Env = [...linkVariables(record, recordOf), ...(record.config.Env ?? [])];
      const input = await specInput(
        { ...record, config: { ...record.config, Env }, mounts },
        {
          accounts,
          hostname: sandboxes.hostnameOf(record),
          netnsPath: sandbox.netnsPath,
          pidnsPath: sharedNamespace(record, 'PidMode', recordOf),
          ipcnsPath: sharedNamespace(record, 'IpcMode', recordOf),
          shmSource: sharedMemory.open(record, recordOf),
          filesDir: sandboxes.filesDir(record),
          cgroupsPath: this.#cgroupsPath(record),
          features: { ...runtime.features, timeNamespaces },
        },
      );
      const spec = buildSpec(await withCdiEdits(input, cdiEdits));
      await runtime.apparmor.ensureDefault();
      const io = this.io(record);
      undo.push(() => io.remove());
      const labels = { ...this.#init.labels };
      await Promise.all([io.create(), runtime.tasks.define(record.id, spec, labels, ociRuntime)]);
      await markOomLog(runtime, spec, join(this.#init.ioDir, record.id));
      const log = await this.openLog(record);
      undo.push(() => log?.close());
      this.connect(entry, io, log, { fresh: true });
      const terminal = record.config.Tty ?? false;
      undo.push(() => this.clear(record));
      entry.beginLaunch();
      const pid = await runtime.tasks.create(record.id, { rootfs, fifos: io.paths, terminal });
      sources.release();
      io.handOver();
      sandboxes.activate(entry);
      const startedAt = this.#parts.clock.now();
      await table.note(entry, { pendingStart: { startedAt, sandbox: sandboxes.stateOf(entry) } });
      await runtime.tasks.start(record.id);
      this.connectInput(entry, io);
      return { pid, startedAt, io, log, spec, sandbox };
    } catch (error) {
      await undo.unwind();
      throw error;
    }
  }

  io(record: ContainerRecord): ProcessIo {
    return new ProcessIo({
      dir: join(this.#init.ioDir, record.id, 'main'),
      stdin: record.config.OpenStdin ?? false,
      terminal: record.config.Tty ?? false,
    });
  }

  openLog(record: ContainerRecord): Promise<LogFile | undefined> {
    return this.#parts.logs.open(record);
  }

  /** Connects the output to the log and to attached clients. */
  connect(
    entry: ContainerEntry,
    io: ProcessIo,
    log: LogFile | undefined,
    init: { fresh: boolean },
  ): void {
    if (log) entry.output.add(logSink(log));
    entry.output.setFlow(io);
    io.open((stream, chunk) => entry.output.push(stream, chunk), init);
  }

  /** Connects clients' input once the shim has opened its end; earlier input would be lost. */
  connectInput(entry: ContainerEntry, io: ProcessIo): void {
    entry.stdin.connect(io.stdin, () => {
      void this.#parts.runtime.tasks.closeStdin(entry.id).catch(() => {});
    });
  }
}

function logSink(log: LogFile) {
  return {
    accept: (stream: 'stdout' | 'stderr', chunk: Buffer) => log.append(stream, chunk),
    drained: () => log.writable(),
    finish: () => {},
  };
}

/**
 * runc errors about the command are user errors; the CLI derives its exit code from the message.
 */
function startError(error: unknown): unknown {
  if (error instanceof SwarmError) return error;
  const message = `failed to create task for container: ${callMessage(error)}`;
  const userError =
    /executable file not found|no such file or directory|permission denied|is a directory|not a directory/;
  const code = userError.test(message) ? 'SWM_INVALID_ARGUMENT' : 'SWM_INTERNAL';
  return new SwarmError(code, message, { cause: error });
}

/** Call before each start. */
async function markOomLog(runtime: Runtime, spec: OciSpec, runDir: string): Promise<void> {
  if (!usesSystemd(spec.linux.cgroupsPath)) return;
  await writeFile(join(runDir, POSITION_FILE), String(await runtime.oomLog.position()));
}
