import { constants } from 'node:os';
import { Semaphore } from '../../../common/async/semaphore.ts';
import { KernelError } from '../types.ts';
import { runProgram } from './spawn.ts';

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

  /**
   * Resolves with stdout if the program exits with 0 or one of `acceptedExits`; otherwise rejects with a
   * KernelError that quotes its error output.
   */
  async run(
    netnsPath: string,
    command: readonly string[],
    input = '',
    acceptedExits: readonly number[] = [],
  ): Promise<string> {
    const argv = ['nsenter', `--net=${netnsPath}`, '--', ...command];
    const { status, output, errors } = await this.#limit.run(() => runProgram(argv, input));
    if (status === 0 || acceptedExits.includes(status)) return output;
    const why = errors.trim().slice(0, ERROR_LENGTH_MAX);
    const signal = signalOf(status);
    if (signal) throw new ProgramCrash(`${command.join(' ')} was killed by ${signal}`);
    throw new KernelError('EIO', `${command.join(' ')} exited with ${status}: ${why}`);
  }
}

/** Shells and `exitOf` report a signal as 128 plus its number. */
function signalOf(status: number): string | undefined {
  return Object.entries(constants.signals).find(([, number]) => status === 128 + number)?.[0];
}
