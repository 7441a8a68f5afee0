import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import type { Readable, Writable } from 'node:stream';
import { unlessAborted } from '../../../../common/async/abort.ts';
import { type Clock, sleep } from '../../../../common/async/clock.ts';
import { endsWithin } from '../../../../common/async/deadline.ts';
import { readJsonLines } from '../../../../common/async/json-lines.ts';
import { ignoringErrors } from '../../../../common/base/system-errors.ts';
import { parseDurationNs } from '../../../../common/formats/duration.ts';
import { RESTIC_LIMITS } from '../../../../common/limits/restic.ts';
import { atNormalPriority } from '../../../../common/system/process/priority.ts';
import type { RepositoryAccess } from './access.ts';
import { activityOf, StallDetector } from './activity.ts';
import {
  errorOf,
  type FailedRequest,
  finalError,
  isTransient,
  messagesIn,
  ResticError,
} from './failure.ts';

const SAMPLE_SECONDS = 2;
/** For restic to remove its lock. */
const GRACE_MS = 5_000;
const MESSAGES_KEPT = 40;
const RETRY = /^(.*) returned error, retrying after ([^:]*)(: .*)/;
const RETRY_SUCCEEDED = /^(.*) operation successful after/;
/** The daemon's OOM protection would be inherited, so that the kernel kills a workload instead. */
const SETUP = [
  'sh',
  '-c',
  'echo 500 >/proc/self/oom_score_adj; echo "$0" >/proc/sys/kernel/hostname && exec "$@"',
];
const LOW_PRIORITY = ['nice', '-n10', 'ionice', '--ignore', '-c2', '-n7'];

/** For `--stdin-from-command`. A dying daemon also closes a pipe, so a second one confirms the end. */
export const INPUT_COMMAND = ['sh', '-c', 'cat <&3 && read -r _ <&4'];

export interface ProcessIo {
  /** Read by `INPUT_COMMAND`. */
  readonly input?: AsyncIterable<Buffer>;
  readonly onLine?: (line: string) => void;
  /** Replaces `onLine`. Resolves when the reader can take more. */
  readonly write?: (chunk: Buffer) => Promise<unknown>;
  /** The caller can repeat the command without a lock, so a failure to write one ends it early. */
  readonly isLockOptional?: boolean;
}

export interface ProcessSpec extends ProcessIo {
  readonly access: RepositoryAccess;
  readonly argv: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly cwd: string;
  readonly sshLog: string | undefined;
  /** restic names the owner of a lock by it. */
  readonly hostname: string;
  /** Runs it in a PID namespace, where it can neither see nor signal other processes. */
  readonly isIsolated: boolean;
  readonly stallSeconds: number;
  readonly attempts: number;
}

/** One restic process, which ends with the daemon, and is stopped when it makes no progress. */
export class ResticProcess {
  readonly #clock: Clock;
  readonly #spec: ProcessSpec;
  readonly #child: ChildProcess;
  readonly #stall = new StallDetector();
  /** By request. */
  readonly #failedRequests = new Map<string, Omit<FailedRequest, 'messages'>>();
  readonly #stop = new AbortController();
  #messages: string[] = [];
  #outputBytes = 0;
  /** What is left of a backoff after a transient error, which is no stall. */
  #backoffMs = 0;
  /** A slow source or reader is no stall of the target. */
  #waitsForCaller = false;

  constructor(clock: Clock, spec: ProcessSpec) {
    this.#clock = clock;
    this.#spec = spec;
    const { argv, cwd, env, hostname, isIsolated } = spec;
    const unshare = ['unshare', '--uts', ...(isIsolated ? ['--pid', '--kill-child'] : [])];
    const setup = [...SETUP, hostname];
    const args = ['--pdeathsig', 'KILL', ...unshare, ...setup, ...LOW_PRIORITY, ...argv];
    const pipes = Array<'pipe'>(spec.input ? 4 : 2).fill('pipe');
    this.#child = atNormalPriority(() =>
      spawn('setpriv', args, { cwd, env, detached: true, stdio: ['ignore', ...pipes] }),
    );
  }

  /** Resolves with the warnings of a successful run. */
  async wait(signal: AbortSignal): Promise<string[]> {
    const { access, input, sshLog } = this.#spec;
    const exited = once(this.#child, 'exit');
    const ended = Promise.all([
      exited,
      this.#read(this.#child.stderr as Readable, (line) => this.#noteError(line)),
      this.#readOutput(this.#child.stdout as Readable),
    ]);
    Promise.all([this.#watch(), input && this.#feed(input)]).catch((error: unknown) =>
      this.#stop.abort(error),
    );
    try {
      const [[code, killer]] = await unlessAborted(unlessAborted(ended, signal), this.#stop.signal);
      if (killer) throw new ResticError('killed', access, killer);
      if (code === 0) return this.#messages;
      const fromSsh = sshLog ? messagesIn(await readFile(sshLog, 'utf8')) : [];
      throw errorOf(access, [...fromSsh, ...this.#messages], code);
    } finally {
      this.#stop.abort();
      await this.#terminate(exited);
      for (const stream of this.#child.stdio) stream?.destroy();
    }
  }

  async #terminate(exited: Promise<unknown>): Promise<void> {
    const { pid } = this.#child;
    if (pid === undefined) return;
    // Not the whole group: restic needs ssh to remove its lock.
    this.#child.kill('SIGINT');
    await endsWithin(this.#clock, GRACE_MS, exited);
    ignoringErrors(['ESRCH'], () => process.kill(-pid, 'SIGKILL'));
    // A process in uninterruptible I/O may never exit.
    await endsWithin(this.#clock, GRACE_MS, exited);
  }

  async #feed(input: AsyncIterable<Buffer>): Promise<void> {
    const [data, confirmation] = this.#child.stdio.slice(3) as [Writable, Writable];
    // restic's exit has the cause of a broken pipe.
    for (const pipe of [data, confirmation]) pipe.on('error', () => {});
    for await (const chunk of input) {
      this.#waitsForCaller = false;
      if (await new Promise((resolve) => data.write(chunk, resolve))) return;
      this.#waitsForCaller = true;
    }
    this.#waitsForCaller = false;
    this.#stop.signal.throwIfAborted();
    data.end();
    confirmation.end('\n');
  }

  async #readOutput(stdout: Readable): Promise<void> {
    const { onLine, write } = this.#spec;
    if (!write) {
      return this.#read(stdout, (line) => {
        this.#stall.noteStatus(line);
        onLine?.(line);
      });
    }
    for await (const chunk of stdout) {
      this.#waitsForCaller = true;
      await unlessAborted(write(chunk), this.#stop.signal);
      this.#waitsForCaller = false;
    }
  }

  async #read(stream: Readable, onLine: (line: string) => void): Promise<void> {
    const options = { maxLineBytes: RESTIC_LIMITS.output.max, parse: String };
    for await (const line of readJsonLines<string>(stream, options)) {
      this.#outputBytes += Buffer.byteLength(line) + 1;
      onLine(line);
    }
  }

  #noteError(line: string): void {
    const [, recovered] = RETRY_SUCCEEDED.exec(line) ?? [];
    if (recovered) {
      this.#failedRequests.delete(recovered);
      this.#messages = this.#messages.filter((message) => !message.startsWith(recovered));
      return;
    }
    const [, request, backoff = '', cause] = RETRY.exec(line) ?? [];
    const messages = messagesIn(request ? `${request}${cause}` : line);
    this.#messages.push(...messages);
    // The first messages have the cause, and the last the outcome.
    this.#messages.splice(MESSAGES_KEPT / 2, this.#messages.length - MESSAGES_KEPT);
    if (!request) return;
    const { access, attempts: maxAttempts, isLockOptional } = this.#spec;
    const { attempts: before = 0, waitedMs = 0 } = this.#failedRequests.get(request) ?? {};
    const [attempts, backoffMs] = [before + 1, (parseDurationNs(backoff) ?? 0) / 1e6];
    this.#failedRequests.set(request, { attempts, waitedMs: waitedMs + backoffMs });
    if (isTransient(access, messages)) this.#backoffMs = Math.max(this.#backoffMs, backoffMs);
    const isDispensable = isLockOptional && request.startsWith('Save(<lock/');
    const error =
      isDispensable && attempts >= RESTIC_LIMITS.queryAttempts.max
        ? errorOf(access, messages)
        : finalError(access, { messages, attempts, waitedMs }, maxAttempts);
    if (error) this.#stop.abort(error);
  }

  /** Counts samples, not time: a frozen daemon or machine is no stall. */
  async #watch(): Promise<never> {
    const { access, stallSeconds } = this.#spec;
    for (let idle = 0; idle * SAMPLE_SECONDS < stallSeconds; ) {
      await sleep(this.#clock, SAMPLE_SECONDS * 1_000, this.#stop.signal);
      const isBackingOff = this.#backoffMs > 0;
      this.#backoffMs = Math.max(0, this.#backoffMs - SAMPLE_SECONDS * 1_000);
      if (this.#waitsForCaller || isBackingOff) continue;
      const { ioBytes, isRunnable } = await activityOf(this.#child.pid ?? 0);
      idle = this.#stall.sample({ ioBytes: ioBytes - this.#outputBytes, isRunnable });
    }
    const detail = [`no progress for ${stallSeconds} s`, ...this.#messages.slice(-1)];
    throw new ResticError('stalled', access, detail.join('; '));
  }
}
