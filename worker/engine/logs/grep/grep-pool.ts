import { type ChildProcess, fork } from 'node:child_process';
import { extname } from 'node:path';
import { waitFor } from '../../../../common/async/abort.ts';
import type { Clock, Timer } from '../../../../common/async/clock.ts';
import { within } from '../../../../common/async/deadline.ts';
import { Semaphore } from '../../../../common/async/semaphore.ts';
import { invalid } from '../../../../common/base/errors.ts';
import { TASK_LOG_LIMITS } from '../../../../common/limits/task-logs.ts';
import { atNormalPriority } from '../../../../common/system/process/priority.ts';
import { type Reply, resultOf } from '../../files/helper/reply.ts';
import type { GrepRequest } from './match.ts';

/** Beside this module in the sources, in dist/ and in the bundle. */
const PROGRAM = new URL(`./grep-main${extname(import.meta.url)}`, import.meta.url);
const IDLE_MS = 30_000;
const { grepProcesses, grepTimeout } = TASK_LOG_LIMITS;

/**
 * Matches users' patterns in child processes, which can be killed. A request holds one for a single
 * block, so a slow client or a follower holds none, and concurrent searches take turns.
 */
export class GrepPool {
  readonly #clock: Clock;
  readonly #slots = new Semaphore(grepProcesses.max);
  readonly #idle = new Map<ChildProcess, Timer>();

  constructor({ clock }: { readonly clock: Clock }) {
    this.#clock = clock;
  }

  /** The offsets of the matching records. Throws SWM_INVALID_ARGUMENT if the pattern is too slow. */
  match(request: GrepRequest, signal: AbortSignal): Promise<number[]> {
    return this.#slots.runAbortable(signal, async () => {
      const child = this.#take();
      const late = () =>
        invalid(`grep: the pattern took over ${grepTimeout.max} s`, 'Simplify the pattern.');
      const limit = { ms: grepTimeout.max * 1000, late, signal };
      const reply = await within(this.#clock, limit, (ended) => ask(child, request, ended)).catch(
        (error: unknown) => {
          child.kill('SIGKILL');
          throw error;
        },
      );
      this.#idle.set(
        child,
        this.#clock.setTimer(IDLE_MS, () => this.#end(child)),
      );
      return resultOf(reply) as number[];
    });
  }

  stop(): void {
    for (const child of this.#idle.keys()) this.#end(child);
  }

  #take(): ChildProcess {
    // The most recently used one, so that a spare one reaches its idle timeout.
    const [idle, timer] = [...this.#idle].at(-1) ?? [];
    timer?.cancel();
    if (idle && this.#idle.delete(idle)) return idle;
    const child = atNormalPriority(() =>
      fork(PROGRAM, { stdio: ['ignore', 'ignore', 'ignore', 'ipc'], serialization: 'advanced' }),
    );
    for (const event of ['exit', 'error']) child.on(event, () => this.#end(child));
    return child;
  }

  #end(child: ChildProcess): void {
    this.#idle.get(child)?.cancel();
    if (this.#idle.delete(child)) child.kill('SIGKILL');
  }
}

function ask(child: ChildProcess, request: GrepRequest, signal: AbortSignal): Promise<Reply> {
  return waitFor<Reply>(signal, (resolve, reject) => {
    const exited = (code: number | null, killer: string | null) =>
      reject(new Error(`the grep process exited with ${killer ?? code}`));
    child.on('message', resolve).on('error', reject).on('exit', exited);
    // `send` is missing if the spawn ran out of descriptors.
    child.send?.(request);
    return () => void child.off('message', resolve).off('error', reject).off('exit', exited);
  });
}
