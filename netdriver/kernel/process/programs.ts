import { constants } from 'node:os';
import { Semaphore } from '../../../common/async/semaphore.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import type { Namespaces } from '../namespaces.ts';
import { isKernelError, KernelError, type Netns } from '../types.ts';
import { type Exit, runProgram } from './spawn.ts';

/** Concurrency limit; more programs only contend for CPUs and kernel locks. */
const RUNNING_MAX = 6;
const ERROR_LENGTH_MAX = 3000;

/** A program was killed by a signal, usually because it crashed. */
export class ProgramCrash extends KernelError {
  constructor(message: string) {
    super('EIO', message);
  }
}

/** Runs programs inside namespaces. */
export class ProgramRunner {
  readonly #limit = new Semaphore(RUNNING_MAX);
  readonly #namespaces: Namespaces;

  constructor(namespaces: Namespaces) {
    this.#namespaces = namespaces;
  }

  /**
   * Resolves with stdout if the program exits with 0 or one of `acceptedExits`; otherwise rejects with a
   * KernelError that quotes its error output.
   */
  async run(
    netns: Netns,
    command: readonly string[],
    input = '',
    acceptedExits: readonly number[] = [],
  ): Promise<string> {
    const { status, output, errors } = await this.#limit.run(() =>
      this.#run(netns, command, input),
    );
    if (status === 0 || acceptedExits.includes(status)) return output;
    const why = errors.trim().slice(0, ERROR_LENGTH_MAX);
    const signal = signalOf(status);
    if (signal) throw new ProgramCrash(`${command.join(' ')} was killed by ${signal}`);
    throw new KernelError('EIO', `${command.join(' ')} exited with ${status}: ${why}`);
  }

  async #run(netns: Netns, command: readonly string[], input: string): Promise<Exit> {
    const namespaces = this.#namespaces;
    const enter = namespaces.isOwn(netns)
      ? []
      : ['nsenter', `--net=${namespaces.path(netns)}`, '--'];
    try {
      return await runProgram([...enter, ...command], input);
    } catch (error) {
      // Callers take ENOENT for a namespace that was removed.
      if (!isKernelError(error, 'ENOENT')) throw error;
      throw new KernelError('EIO', `cannot run ${command.join(' ')}: ${errorMessage(error)}`);
    }
  }
}

/** Shells and `exitOf` report a signal as 128 plus its number. */
function signalOf(status: number): string | undefined {
  return Object.entries(constants.signals).find(([, number]) => status === 128 + number)?.[0];
}
