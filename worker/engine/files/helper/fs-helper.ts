import { unlessAborted } from '../../../../common/async/abort.ts';
import type { Clock } from '../../../../common/async/clock.ts';
import { deadline, endsWithin } from '../../../../common/async/deadline.ts';
import { Semaphore } from '../../../../common/async/semaphore.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import { ENGINE_LIMITS } from '../../../../common/limits/engine.ts';
import type { Logger } from '../../../../common/log/logger.ts';
import { HelperProcess } from './helper-process.ts';
import {
  type ArgsOf,
  OPERATIONS,
  type OperationName,
  type OperationRequest,
  perform,
  type ResultOf,
} from './operations.ts';
import { resultOf } from './reply.ts';

const SLOW_MS = 30_000;
const KILL_TIMEOUT_MS = 1_000;

export interface RunOptions {
  /** The remote mount that the operation can block on. Without one it runs in the daemon. */
  readonly remote: string | undefined;
  /** Cancels an operation on a remote mount. */
  readonly signal?: AbortSignal | undefined;
  /** How long a cancelled operation may continue, if a partial result would do harm. */
  readonly graceMs?: number;
  readonly input?: AsyncIterable<Buffer>;
}

interface Running {
  readonly helper: HelperProcess;
  readonly signal: AbortSignal;
  close(): Promise<void>;
}

/**
 * Runs filesystem operations, in a helper process if they involve a remote mount. A thread would
 * not do: it cannot be cancelled, libuv's pool also serves Raft and LevelDB, and a process with a
 * thread in uninterruptible sleep cannot exit, so it would keep its ports and locks.
 */
export class FsHelper {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #stopping = new AbortController();
  /** By remote mount, so that a hung one delays no other. */
  readonly #queues = new Map<string, { slots: Semaphore; users: number }>();

  constructor(components: { clock: Clock; logger: Logger }) {
    this.#clock = components.clock;
    this.#logger = components.logger;
  }

  /** Cancels all operations on remote mounts, now and in future. */
  stop(): void {
    this.#stopping.abort(new SwarmError('SWM_UNAVAILABLE', 'the daemon is stopping'));
  }

  async run<Name extends Exclude<OperationName, 'readTree'>>(
    name: Name,
    args: ArgsOf<Name>,
    options: RunOptions,
  ): Promise<ResultOf<Name>> {
    const { input, remote } = options;
    if (remote === undefined) return (await perform({ name, args }, input)) as ResultOf<Name>;
    const { close, helper, signal } = await this.#spawn({ name, args }, remote, options);
    try {
      return resultOf(await unlessAborted(helper.reply, signal)) as ResultOf<Name>;
    } finally {
      await close();
    }
  }

  async *readTree(args: ArgsOf<'readTree'>, options: RunOptions): AsyncGenerator<Buffer> {
    if (options.remote === undefined) return yield* OPERATIONS.readTree(args);
    const request = { name: 'readTree', args } as const;
    const { close, helper, signal } = await this.#spawn(request, options.remote, options);
    try {
      yield* helper.output(signal);
      resultOf(await unlessAborted(helper.reply, signal));
    } finally {
      await close();
    }
  }

  async #spawn(request: OperationRequest, remote: string, options: RunOptions): Promise<Running> {
    const clock = this.#clock;
    const wait = deadline(clock, Infinity, options.signal, this.#stopping.signal);
    const queue = this.#queues.get(remote) ?? {
      slots: new Semaphore(ENGINE_LIMITS.fsHelpers.max),
      users: 0,
    };
    this.#queues.set(remote, queue);
    queue.users++;
    const slow = clock.setTimer(SLOW_MS, () => {
      this.#logger.warn({ remote, operation: request.name }, 'still waiting for a filesystem');
    });
    let releaseSlot = () => {};
    const leave = () => {
      releaseSlot();
      slow.cancel();
      wait.cancel();
      if (--queue.users === 0) this.#queues.delete(remote);
    };
    try {
      releaseSlot = await queue.slots.acquire(wait.signal);
      const helper = new HelperProcess(request, options.input);
      const close = async () => {
        if (options.graceMs) await endsWithin(clock, options.graceMs, helper.done);
        helper.kill();
        // The caller cleans up next, and must not race with the helper's last system call.
        await endsWithin(clock, KILL_TIMEOUT_MS, helper.done);
        leave();
      };
      return { helper, signal: wait.signal, close };
    } catch (error) {
      leave();
      throw error;
    }
  }
}
