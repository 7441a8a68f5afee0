import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import type { Clock } from '../../../common/async/clock.ts';
import { endsWithin } from '../../../common/async/deadline.ts';
import { conflict, invalid, isSwarmError, SwarmError } from '../../../common/base/errors.ts';
import { newHexId } from '../../../common/base/ids.ts';
import type { Random } from '../../../common/base/random.ts';
import { TaskReason } from '../../../proto/gen/swarm/types.ts';
import { callMessage, isCallFailure, isRuntimeBroken } from '../../runtime/containerd/errors.ts';
import { ProcessIo } from '../../runtime/io/process-io.ts';
import { cgroupDirectory } from '../../runtime/oci/cgroups-path.ts';
import { RUNC } from '../../runtime/oci/runtimes.ts';
import { buildExecProcess } from '../../runtime/oci/spec.ts';
import type { OciProcess, OciUser } from '../../runtime/oci/types.ts';
import { resolveUser } from '../../runtime/oci/user.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import { signalMember } from '../../runtime/system/cgroup.ts';
import { hasExited, killProcessTree } from '../../runtime/system/process-tree.ts';
import type { EventBus } from '../events.ts';
import { causesOf, failureReason, withReason } from '../failure-reason.ts';
import type { FsHelper } from '../files/helper/fs-helper.ts';
import { checkConsoleSize, checkExecLimits, checkTerminalSize } from '../request-limits.ts';
import type { ContainerEntry, Run } from '../state/container.ts';
import { runningRoot } from '../state/container-root.ts';
import { startFailureCode } from '../state/exit-code.ts';
import { OutputHub } from '../state/output-hub.ts';
import { StdinGate } from '../state/stdin-gate.ts';
import type { ContainerTable } from '../state/table.ts';
import type { WriteGate } from '../state/write-gate.ts';
import type { ExecConfig, ExecInspect, ExecStartOptions } from '../types.ts';
import { AttachStream, failedStream } from './attach-stream.ts';
import { parseDetachKeys } from './detach-keys.ts';

/** The exit code of a failed exec that the program did not cause. */
const CANNOT_EXEC = 126;
/** How long finished execs can still be inspected. */
const KEEP_MS = 5 * 60 * 1000;
const DRAIN_TIMEOUT_MS = 2_000;
const SIGKILL = 9;

interface Exec {
  readonly id: string;
  readonly containerId: string;
  config: ExecConfig;
  /** Undefined for the container's own user. */
  readonly user: OciUser | undefined;
  readonly detachKeys: readonly number[];
  readonly stdin: StdinGate;
  readonly output: OutputHub;
  state: 'created' | 'running' | 'exited';
  exitCode: number | null;
  pid: number;
  /** Its shim died, and took the exit code along. */
  isLost?: boolean;
  /** Settles when the process has started or failed to start. */
  launched: Promise<unknown>;
}

interface ProbeInit {
  readonly timeoutMs: number;
  readonly maxBytes: number;
  readonly isHook?: boolean;
  readonly config?: Pick<ExecConfig, 'Env' | 'User' | 'WorkingDir' | 'Privileged'>;
  readonly onStart?: (pid: number) => Promise<void>;
  readonly signal: AbortSignal;
}

export interface ExecsComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly runtime: Runtime;
  readonly fsHelper: FsHelper;
  readonly table: ContainerTable;
  readonly events: EventBus;
  readonly writeGate: WriteGate;
}

/** Exec processes in running containers. Kept in memory only, so a daemon restart forgets them. */
export class Execs {
  readonly #parts: ExecsComponents;
  readonly #ioDir: string;
  readonly #execs = new Map<string, Exec>();

  constructor(components: ExecsComponents, init: { ioDir: string }) {
    this.#parts = components;
    this.#ioDir = init.ioDir;
  }

  /** An unknown user fails here, with a status, instead of on the output stream. */
  async create(entry: ContainerEntry, config: ExecConfig): Promise<string> {
    checkExecLimits(config);
    mustRun(entry);
    if (!config.Cmd || config.Cmd.length === 0) {
      throw invalid('No exec command specified');
    }
    const detachKeys = parseDetachKeys(config.DetachKeys);
    const user = config.User ? await this.#user(entry, config.User) : undefined;
    mustRun(entry);
    const exec = this.#add(entry, config, detachKeys, user);
    this.#event(entry, exec, 'exec_create');
    return exec.id;
  }

  /**
   * If detached, resolves with undefined once the command runs. Otherwise the command starts while
   * the stream is being returned, because some clients lose output that arrives with the response
   * headers. A failure to run is reported on the stream, with exit code 126 or 127. `tty` sends raw
   * output instead of frames, and defaults to the exec's setting.
   */
  async start(id: string, options: ExecStartOptions): Promise<Duplex | undefined> {
    const exec = this.#get(id);
    const entry = this.#parts.table.get(exec.containerId);
    mustRun(entry);
    const terminal = options.tty ?? exec.config.Tty ?? false;
    if (exec.state !== 'created') {
      const state = exec.state === 'running' ? 'is already running' : 'has already run';
      const error = conflict(`Error: Exec command ${id} ${state}`);
      if (options.detach) throw error;
      // Compose starts each exec twice, and relies on Docker's 200 for the second start.
      return failedStream(error, terminal);
    }
    checkConsoleSize('ConsoleSize', options.consoleSize);
    if (options.consoleSize) exec.config = { ...exec.config, ConsoleSize: options.consoleSize };
    exec.state = 'running';
    const stream = options.detach ? undefined : this.#stream(entry, exec, terminal);
    if (stream) exec.output.add(stream);
    this.#event(entry, exec, 'exec_start');
    exec.launched = this.#launch(entry, exec, stream);
    if (!stream) await exec.launched;
    exec.launched.catch(() => {});
    return stream;
  }

  async resize(id: string, height: number, width: number): Promise<void> {
    const exec = this.#get(id);
    checkTerminalSize('h', height);
    checkTerminalSize('w', width);
    await exec.launched.catch(() => {});
    if (exec.state !== 'running') {
      throw conflict(`Exec ${id} is not running`);
    }
    await this.#parts.runtime.tasks.resize(exec.containerId, id, { width, height });
  }

  inspect(id: string): ExecInspect {
    const { config, containerId, detachKeys, exitCode, pid, state } = this.#get(id);
    const [entrypoint = '', ...args] = config.Cmd;
    return {
      ID: id,
      Running: state === 'running',
      ExitCode: exitCode,
      ProcessConfig: {
        tty: config.Tty ?? false,
        entrypoint,
        arguments: args,
        user: config.User ?? '',
        privileged: config.Privileged ?? false,
      },
      OpenStdin: config.AttachStdin ?? false,
      OpenStdout: config.AttachStdout ?? false,
      OpenStderr: config.AttachStderr ?? false,
      CanRemove: state === 'exited',
      ContainerID: containerId,
      // Bytes, which are base64 in JSON.
      DetachKeys: config.DetachKeys ? Buffer.from(detachKeys).toString('base64') : '',
      Pid: state === 'running' ? pid : 0,
    };
  }

  /** The IDs of a container's remaining execs, for inspect. */
  idsOf(containerId: string): string[] {
    return [...this.#execs.values()]
      .filter((exec) => exec.containerId === containerId && exec.state === 'running')
      .map(({ id }) => id);
  }

  /**
   * Runs a health check to completion and returns its first `maxBytes` of output. A hook returns
   * the last ones. A timeout also kills its children. If the runtime fails, the error has that reason.
   */
  async probe(
    entry: ContainerEntry,
    args: readonly string[],
    init: ProbeInit,
  ): Promise<{ exitCode: number; output: string; timedOut: boolean }> {
    const user = init.config?.User ? await this.#user(entry, init.config.User) : undefined;
    const exec = this.#add(entry, { ...init.config, Cmd: [...args] }, [], user);
    exec.state = 'running';
    let output: Buffer = Buffer.alloc(0);
    exec.output.add({
      accept(_stream, chunk) {
        if (init.isHook) output = Buffer.concat([output, chunk]).subarray(-init.maxBytes);
        else if (output.length < init.maxBytes) {
          output = Buffer.concat([output, chunk]).subarray(0, init.maxBytes);
        }
        return true;
      },
      drained: () => Promise.resolve(),
      finish: () => {},
    });
    try {
      const { ended } = await this.#launch(entry, exec);
      await init.onStart?.(exec.pid);
      const { clock, runtime } = this.#parts;
      const hasEnded = await entry.frozenTime.endsWithin(clock, init.timeoutMs, ended, init.signal);
      if (!hasEnded && (init.signal.aborted || !(await isExitUnreported(entry, exec)))) {
        // What its shell says about the kill is of no interest.
        const result = { exitCode: -1, output: output.toString('utf8'), timedOut: true };
        await this.#kill(entry, exec);
        return result;
      }
      if (!hasEnded) await runtime.tasks.soon(entry.id, ended);
      if (exec.isLost)
        throw new SwarmError(
          'SWM_UNAVAILABLE',
          `the containerd-shim of container ${entry.id} died`,
        );
      return { exitCode: exec.exitCode ?? -1, output: output.toString('utf8'), timedOut: false };
    } catch (error) {
      throw withProbeReason(error);
    } finally {
      this.#execs.delete(exec.id);
    }
  }

  async #kill({ id, run }: ContainerEntry, exec: Exec): Promise<void> {
    const { clock, runtime } = this.#parts;
    if (run) await killProcessTree(clock, cgroupDirectory(run.spec.linux.cgroupsPath), exec.pid);
    // For a runtime whose processes the host does not see.
    const killed = runtime.tasks.kill(id, SIGKILL, { execId: exec.id });
    await runtime.tasks.soon(id, killed).catch(() => {});
  }

  /** Resolves when the process runs; `ended` never rejects. */
  async #launch(
    entry: ContainerEntry,
    exec: Exec,
    client?: AttachStream,
  ): Promise<{ ended: Promise<void> }> {
    const { tasks } = this.#parts.runtime;
    const { id } = exec;
    const run = mustRun(entry);
    const terminal = exec.config.Tty ?? false;
    const dir = join(this.#ioDir, entry.id, id);
    const io = new ProcessIo({ dir, stdin: exec.config.AttachStdin ?? false, terminal });
    let prepared = false;
    try {
      await io.create();
      exec.output.setFlow(io);
      io.open((stream, chunk) => exec.output.push(stream, chunk), { fresh: true });
      const process = this.#process(run, exec);
      const start = async () => {
        mustRun(entry);
        await tasks.exec(entry.id, id, { process, fifos: io.paths, terminal });
        prepared = true;
        exec.pid = await tasks.soon(entry.id, tasks.start(entry.id, id));
      };
      await entry.execStarts.run(() => this.#parts.writeGate.run(entry.record.mounts, start));
    } catch (error) {
      // An exec that was prepared but never started would leak in the shim.
      if (prepared) await tasks.soon(entry.id, tasks.delete(entry.id, id)).catch(() => {});
      const failure = execError(error);
      await io.remove();
      client?.fail(failure);
      this.#over(entry, exec, startFailureCode(failure.message, CANNOT_EXEC));
      throw failure;
    }
    io.handOver();
    exec.stdin.connect(io.stdin, () => {
      void tasks.closeStdin(entry.id, id).catch(() => {});
    });
    return { ended: this.#watch(entry, exec, io) };
  }

  async #watch(entry: ContainerEntry, exec: Exec, io: ProcessIo): Promise<void> {
    const { clock, runtime } = this.#parts;
    const exit = await runtime.tasks.wait(entry.id, exec.id).catch(() => undefined);
    exec.isLost = !exit;
    await runtime.tasks.delete(entry.id, exec.id).catch(() => {});
    await endsWithin(clock, DRAIN_TIMEOUT_MS, io.ended);
    await io.remove().catch(() => {});
    this.#over(entry, exec, exit?.exitCode ?? 137);
  }

  #over(entry: ContainerEntry, exec: Exec, exitCode: number): void {
    exec.state = 'exited';
    exec.exitCode = exitCode;
    exec.stdin.close();
    exec.output.end();
    this.#parts.clock.setTimer(KEEP_MS, () => this.#execs.delete(exec.id));
    this.#event(entry, exec, 'exec_die', { exitCode: String(exitCode) });
  }

  #process(run: Run, { config, user }: Exec): OciProcess {
    const { runtime } = this.#parts;
    return buildExecProcess(run.spec, {
      args: config.Cmd,
      env: config.Env ?? [],
      cwd: config.WorkingDir ?? '',
      user: user ?? run.spec.process.user,
      terminal: config.Tty ?? false,
      consoleSize: config.ConsoleSize,
      privileged: config.Privileged ?? false,
      capabilities: runtime.features.capabilities,
    });
  }

  async #user({ fileAccesses, record }: ContainerEntry, user: string) {
    const { close, remote, root } = await runningRoot(record);
    const accounts = await fileAccesses
      .run((signal) => this.#parts.fsHelper.run('readAccounts', { root }, { remote, signal }))
      .finally(close);
    return resolveUser(user, record.hostConfig.GroupAdd ?? [], accounts);
  }

  #add(
    entry: ContainerEntry,
    config: ExecConfig,
    detachKeys: readonly number[],
    user?: OciUser,
  ): Exec {
    const exec: Exec = {
      id: newHexId(this.#parts.random),
      containerId: entry.id,
      config,
      user,
      detachKeys,
      stdin: new StdinGate(),
      output: new OutputHub(),
      state: 'created',
      exitCode: null,
      pid: 0,
      launched: Promise.resolve(),
    };
    this.#execs.set(exec.id, exec);
    return exec;
  }

  #stream(entry: ContainerEntry, exec: Exec, terminal: boolean): AttachStream {
    const { config } = exec;
    const stream = new AttachStream({
      stdin: config.AttachStdin ? exec.stdin : undefined,
      stdout: config.AttachStdout ?? false,
      stderr: config.AttachStderr ?? false,
      terminal,
      detachKeys: exec.detachKeys,
      closesStdin: true,
      onDetach: () => this.#event(entry, exec, 'exec_detach'),
      onClose: () => exec.output.delete(stream),
    });
    return stream;
  }

  #event(
    entry: ContainerEntry,
    exec: Exec,
    action: string,
    more: Readonly<Record<string, string>> = {},
  ): void {
    const tail = action === 'exec_create' || action === 'exec_start';
    const name = tail ? `${action}: ${exec.config.Cmd.join(' ')}` : action;
    this.#parts.events.container(name, entry.record, { execID: exec.id, ...more });
  }

  #get(id: string): Exec {
    const exec = this.#execs.get(id);
    if (exec) return exec;
    throw new SwarmError('SWM_NOT_FOUND', `No such exec instance: ${id}`);
  }
}

function mustRun(entry: ContainerEntry): Run {
  const { id, state } = entry.record;
  if (state.status === 'paused') {
    throw conflict(`Container ${id} is paused, unpause the container before exec`);
  }
  if (state.status === 'running' && entry.run) return entry.run;
  throw conflict(`container ${id} is not running`);
}

/** The process has ended, so its result is late because of containerd or the shim. */
async function isExitUnreported({ record, run }: ContainerEntry, { pid }: Exec): Promise<boolean> {
  // Other runtimes may give PIDs that are not the host's.
  if (!run || (record.hostConfig.Runtime || RUNC) !== RUNC) return false;
  const cgroup = cgroupDirectory(run.spec.linux.cgroupsPath);
  return (await signalMember(cgroup, record.state.pid, 0)) && hasExited(pid);
}

/** What the OCI runtime says about the command stays unmarked, and so does a container that has stopped. */
function withProbeReason(error: unknown): unknown {
  const cause = causesOf(error).at(-1);
  const isOfRuntime =
    isSwarmError(error, 'SWM_TIMEOUT', 'SWM_UNAVAILABLE') ||
    isRuntimeBroken(cause) ||
    // A system call of the daemon, for the FIFOs.
    (!isSwarmError(cause) && !isCallFailure(cause));
  const reason = failureReason(error);
  return isOfRuntime && reason === TaskReason.OTHER
    ? withReason(error, TaskReason.RUNTIME_FAILED)
    : error;
}

function execError(error: unknown): SwarmError {
  if (error instanceof SwarmError) return error;
  const text = callMessage(error);
  const prefix = 'OCI runtime exec failed: ';
  const message = text.startsWith(prefix) ? text : `${prefix}${text}`;
  return new SwarmError('SWM_INVALID_ARGUMENT', message, { cause: error });
}
